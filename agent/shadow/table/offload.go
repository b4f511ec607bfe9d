package table

import (
	"fmt"
	"strings"

	"foreshadow/sql/history"
)

// OffloadedFile describes a file of history that exists only in object storage. It holds ended versions of one generation.
type OffloadedFile struct {
	N           int         // the generation
	First, Last history.LSN // the least lo and the greatest hi
	File        string
	Rows, Bytes int64
	SHA256      string
}

// OffloadSQL returns a SELECT of the versions that ended between two commits, in export format.
func (t *Table) OffloadSQL(g *Generation, after, upTo history.LSN) string {
	return fmt.Sprintf("SELECT %s FROM %s WHERE hi > %d AND hi <= %d", g.ExportColumns("lo", "hi"), t.EndedVersions(g.N),
		uint64(after), uint64(upTo))
}

// DeleteOffloaded deletes the versions that ended by upTo, and records the offloaded files that now hold them.
func (w Writer) DeleteOffloaded(files []OffloadedFile, upTo history.LSN) error {
	if err := w.CompactEnded(upTo); err != nil {
		return err
	}
	for _, g := range w.t.Gens {
		s := g.Stored(w.t.OID)
		statements := []string{fmt.Sprintf("DELETE FROM %s WHERE hi <= %d", s.Past, uint64(upTo))}
		if at := w.t.endedByCopy(g.N); at != 0 && at <= upTo {
			statements = append(statements, "DELETE FROM "+s.Base)
		}
		if err := w.conn.ExecAll(statements...); err != nil {
			return err
		}
	}
	w.t.Away, w.t.Left, w.t.Changed = append(w.t.Away, files...), upTo, true
	return nil
}

// historySource returns a FROM item for a generation's ended versions, including offloaded files that overlap an LSN range.
func (h History) historySource(g *Generation, from, to history.LSN) string {
	return h.t.Layout().gather(g, "lo, hi", func(store *Generation) string {
		return h.historyIn(store, store.Stored(h.t.OID).Past, from, to)
	})
}

// historyIn is like historySource for the versions in one generation's storage. here has the local ones.
func (h History) historyIn(g *Generation, here string, from, to history.LSN) string {
	parts := []string{"FROM " + here}
	for i := range h.t.Away {
		if a := &h.t.Away[i]; a.N == g.N && a.First <= to && a.Last > from {
			parts = append(parts, statement("offloaded", "types", g.Types, "columns", g.ImportColumns("lo", "hi"),
				"file", h.log.Fetch(a)))
		}
	}
	if len(parts) == 1 {
		return here
	}
	return "(" + strings.Join(parts, " UNION ALL ") + ")"
}
