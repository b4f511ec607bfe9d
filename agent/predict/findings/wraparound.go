package findings

import (
	"context"
	"fmt"
	"strings"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
)

// wraparound describes what is overdue for freezing, and why.
type wraparound struct {
	subject
	Freeze, Count                float64
	Tables, Temporary, Databases []string

	Healthy, Multi bool     `json:"-"`
	Holders        []holder `json:"-"`
	Running        []string `json:"-"`
}

// HasMoreTables reports whether overdue tables are not listed.
func (w *wraparound) HasMoreTables() bool { return int(w.Count) > len(w.Tables)+len(w.Temporary) }

// Overdue returns the condition for the rows of pg_class that the fix must freeze.
func (w *wraparound) Overdue() string {
	if w.Multi {
		return fmt.Sprintf("mxid_age(relminmxid) > %.0f", w.Freeze)
	}
	return fmt.Sprintf("age(relfrozenxid) > %.0f", w.Freeze)
}

func explainWraparound(ctx context.Context, f *finder, l forecast.Limit) error {
	healthy, multi := strings.HasPrefix(l.Note, limits.NoneInSight), l.Kind == "multixacts"
	if healthy && multi {
		return nil
	}
	w, err := queryOne[wraparound](ctx, f.db, script("wraparound"), multi)
	if err != nil {
		return err
	}

	w.Healthy, w.Multi = healthy, multi
	for _, h := range readHolders(ctx, f) {
		if h.Age > w.Freeze/2 || h.Prepared && h.Seconds > day.Seconds() {
			w.Holders = append(w.Holders, h)
		}
	}
	if healthy && len(w.Holders) == 0 {
		return nil
	}
	const running = "SELECT ARRAY(SELECT 'process ' || pid FROM pg_stat_progress_vacuum)"
	f.list.Record("running vacuums", f.db.QueryRow(ctx, running).Scan(&w.Running))

	s := subject{Limit: l, public: true, severity: Warning}
	if l.Current > 1e9 || !l.P10.IsZero() {
		s.severity = Critical
	}
	f.add("wraparound", w, s)
	return nil
}
