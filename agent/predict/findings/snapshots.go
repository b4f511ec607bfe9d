package findings

import (
	"cmp"
	"context"
	"slices"

	"foreshadow/cluster/pace"
)

// oldSnapshot is a holder and the tables in which it keeps dead rows.
type oldSnapshot struct {
	subject
	Holder holder
	Tables []*deadRows
}

// deadRows is a table that consists largely of dead rows.
type deadRows struct {
	Object, Name string
	Live, Dead   float64
	SinceVacuum  float64 // seconds
}

// checkSnapshots finds forgotten transactions, and holders whose dead rows have survived a vacuum.
func checkSnapshots(ctx context.Context, f *finder) error {
	tables, err := query[deadRows](ctx, f.db, script("dead_rows"))
	if err != nil {
		return err
	}

	var found []*oldSnapshot
	holders := slices.DeleteFunc(readHolders(ctx, f), func(h holder) bool {
		return h.CatalogOnly || h.Age <= 0 || h.Elsewhere && !h.Writes
	})
	for _, h := range holders {
		s := &oldSnapshot{Holder: h}
		for _, t := range tables {
			if t.SinceVacuum < cmp.Or(h.Seconds, 3600) {
				s.Tables = append(s.Tables, t)
			}
		}
		if h.Age >= holders[0].Age/2 && s.isHarmful() {
			found = append(found, s)
		}
	}

	// The snapshot of a healthy standby or of a short transaction moves on.
	if slices.ContainsFunc(found, func(s *oldSnapshot) bool { return s.Holder.Seconds < 60 }) {
		if !pace.Sleep(ctx, f.Observation) {
			return ctx.Err()
		}
		holders = readHolders(ctx, f)
	}
	for _, s := range found {
		if !slices.ContainsFunc(holders, func(h holder) bool { return h.Name == s.Holder.Name && h.XID == s.Holder.XID }) {
			continue
		}
		for _, t := range s.Tables {
			f.held[t.Object] = true
		}
		f.add("old_snapshot", s, privateSubject("old_snapshot", s.Holder.Name, Warning, 0))
	}
	return nil
}

func (s *oldSnapshot) isHarmful() bool {
	h := s.Holder
	if h.Application == "pg_dump" && h.Seconds < 12*3600 {
		return false
	}
	return len(s.Tables) > 0 || h.Age >= 1000 && (h.Seconds > day.Seconds() || !h.Active && h.Seconds > 3600)
}
