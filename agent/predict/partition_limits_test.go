package predict

import (
	"testing"
	"time"
)

func TestScheduledPartitionsRunOutOnlyAfterTheJobStops(t *testing.T) {
	t.Parallel()
	for _, ahead := range []int{1, 5} { // days at the end of each
		for stopped, near := range map[int]bool{0: false, 4: true} { // days ago
			f := &fake{now: noon}
			midnight := noon.Truncate(day)
			for ago := 39; ago >= 0; ago-- {
				last := ahead + 1 - max(ago, stopped)
				f.sample("key.partition_until:public.log.at", time.Duration(ago)*day,
					float64(midnight.AddDate(0, 0, last).Unix()))
				f.sample("key.partition_end:public.items.id", time.Duration(ago)*day, 1e6+1000*float64(last))
				f.sample("key.last:public.items.id", time.Duration(ago)*day, 1e6-1000*float64(ago))
				f.sample("key.max:public.items.id", time.Duration(ago)*day, 1<<62)
			}

			run, err := newRunner(t, f).Refresh(t.Context())
			if err != nil {
				t.Fatal(err)
			}

			n := 0
			for _, l := range run.Limits {
				if l.Kind != "partition_range" {
					continue
				}
				n++
				if l.P50.IsZero() == near || l.P50.Sub(noon) > 3*day {
					t.Errorf("%s, %d days ahead, stopped %d days ago: %+v, want a near date = %t",
						l.Object, ahead, stopped, l, near)
				}
			}
			if n != 2 {
				t.Errorf("got %d partition limits, want 2", n)
			}
		}
	}
}
