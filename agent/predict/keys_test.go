package predict

import (
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/types"
)

// key adds a table with an integer key that takes a million values a day and keeps its rows for thirty days.
func (f *fake) key(last float64) {
	f.table("events", 0, days(30, func(int) float64 { return 1e6 })...)
	table := &f.tables[len(f.tables)-1]
	table.rel.Columns = []change.Column{{Name: "id", TypeOID: types.Int4}}
	use := forecast.ColumnUse{Min: last - 30e6, Max: last, Start: f.now.Truncate(day).Add(-29 * day)}
	for d := range 30 {
		use.Daily = append(use.Daily, last-1e6*float64(29-d))
	}
	table.uses = map[string]forecast.ColumnUse{"id": use}
	f.sample("volume.rows_inserted:public.events", 0, last)
	f.sample("volume.rows_deleted:public.events", 0, last-30e6)
}

func TestKeyLimitIsDatedDespiteDeletedRows(t *testing.T) {
	t.Parallel()
	for _, known := range []int{1, 7, 28} { // days
		f := &fake{now: noon}
		last := math.MaxInt32 - 47e6
		f.key(last)
		f.sample("key.first:public.events.id", 0, 1)
		f.sample("key.max:public.events.id", 0, math.MaxInt32)
		for d := range known {
			f.sample("key.last:public.events.id", time.Duration(d)*day, last-1e6*float64(d))
		}
		l := limitOf(t, f, "integer_key")
		if in := l.P50.Sub(noon).Hours() / 24; math.Abs(in-47) > 3 || l.P10.Sub(noon) < 30*day {
			t.Errorf("with %d days of samples, the key runs out in %.1f days, want 47: %+v", known, in, l)
		}
	}
}

// The renamed table also has samples that a wrong clock dated next month.
func TestKeyLimitsFollowDropsAndRenames(t *testing.T) {
	t.Parallel()
	f := &fake{now: noon}
	for ago := range 60 {
		f.sample("key.last:public.dropped.id", time.Duration(ago+10)*day, 1e6-1000*float64(ago))
		f.sample("key.max:public.dropped.id", time.Duration(ago+10)*day, 1.1e6)
		name := "public.old.id"
		if ago == 0 {
			name = "public.renamed.id"
		}
		f.sample("key.last:"+name, time.Duration(ago)*day, 1e6-1000*float64(ago))
		f.sample("key.max:"+name, time.Duration(ago)*day, 1.05e6)
	}

	f.sample("key.last:public.renamed.id", -30*day, 9e5)
	f.events = []forecast.SchemaEvent{{At: noon.Add(-time.Hour), Relation: "public.renamed", Kind: "rename_table",
		Object: "public.old"}}
	run, err := newRunner(t, f).Refresh(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	found := map[string]forecast.Limit{}
	for _, l := range run.Limits {
		found[l.Object] = l
	}
	if l, there := found["public.dropped.id"]; there {
		t.Errorf("limit of the dropped table's key = %+v, want none", l)
	}
	l := found["public.renamed.id"]
	if in := l.P50.Sub(noon).Hours() / 24; math.Abs(in-50) > 3 || l.Current != 1e6 {
		t.Errorf("the renamed table's key runs out in %.1f days, want 50: %+v", in, l)
	}
}

func TestNearlyUsedKeyWarnsWithoutHistory(t *testing.T) {
	t.Parallel()
	for last, warns := range map[float64]bool{2e9: true, 1e9: false, -2e9: true} {
		f := &fake{now: noon}
		f.table("events", 1)
		f.sample("key.last:public.events.id", 0, last)
		f.sample("key.max:public.events.id", 0, math.Copysign(1<<31-1, last))
		if l := limitOf(t, f, "integer_key"); l.P10.Equal(noon) != warns || !l.P50.IsZero() ||
			strings.Contains(l.Note, "80 %") != warns {
			t.Errorf("limit of a key at %v = %+v, want no median date and warning = %t", last, l, warns)
		}
	}
}

func TestFirstRunWaitsForTheKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, sampled := &fake{now: noon}, make(chan struct{})
		r, err := New(Options{Store: f, Clock: f.Clock, Sampled: sampled})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _, err = r.Refresh(t.Context()) }()
		synctest.Wait()
		f.sample("key.last:public.ids", 0, 2e9)
		f.sample("key.max:public.ids", 0, 1<<31-1)
		close(sampled)
		synctest.Wait()
		if _, limits := r.Last(); err != nil || len(limits) != 1 {
			t.Errorf("limits = %+v, %v, want one", limits, err)
		}
	})
}
