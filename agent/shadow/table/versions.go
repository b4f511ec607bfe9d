package table

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// validity holds the columns that VERSIONS BETWEEN adds.
var validity = Rows{
	Names: []string{"valid_from", "valid_to", "valid_from_lsn", "valid_to_lsn"},
	Types: []string{"TIMESTAMPTZ", "TIMESTAMPTZ", "UBIGINT", "UBIGINT"},
}

// versions selects every row version that was valid during an interval, with its validity and the columns at the
// interval's end. Current versions have no end. In an old definition, versions end when the columns changed.
func (h History) versions(p history.Ref) (Rows, error) {
	from, to, i, err := h.interval(p)
	if err != nil {
		return Rows{}, err
	}

	shape := h.t.shapeOf(i)
	last, ended := h.through(i)
	now := &h.t.Gens[last-1]
	r := named(shape, now)
	parts := []string{fmt.Sprintf("SELECT %slo, coalesce(hi, %s)::UBIGINT AS hi FROM (%s) WHERE lo <= %d AND (hi IS "+
		"NULL OR hi > %d AND hi > lo)", list("c%d, ", now.columnIndexes()), ended,
		h.t.Layout().uncompacted(now), uint64(to), uint64(from))}
	for n := range last {
		g := &h.t.Gens[n]
		if h.t.Epochs.generationEnd(g.N) <= from {
			continue
		}
		cols, err := h.carried(g, shape, &r)
		if err != nil && p.Incomplete != nil {
			p.Incomplete(sqlerr.From(err).WithDetail("The versions with the other type are not shown."))
			continue
		}
		if err != nil {
			return r, err
		}
		parts = append(parts, fmt.Sprintf("SELECT %slo, hi FROM %s WHERE lo <= %d AND hi > %d", cols, h.historySource(g, from, to),
			uint64(to), uint64(from)))
	}

	cols := ""
	for k, name := range r.Names {
		value := fmt.Sprintf("v.c%d", k)
		if slices.Contains(h.t.Large, name) && ValueFunctions[r.Types[k]] != "" {
			value = ValueFunctions[r.Types[k]] + "(" + value + ")"
		}
		cols += fmt.Sprintf("%s AS %s, ", value, quote.Ident(types.Column(name)))
	}

	marks := []Mark{{LSN: h.t.Since, Time: h.t.SinceTime}}
	for _, e := range h.t.Epochs {
		marks = append(marks, e.In)
	}
	if h.t.Dropped != 0 {
		marks = append(marks, h.t.droppedAt())
	}
	r.SQL = statement("versions", "t", h.t, "columns", cols, "rows", strings.Join(parts, " UNION ALL "), "marks", marks,
		"empty", to < from)
	r.Names, r.Types = append(r.Names, validity.Names...), append(r.Types, validity.Types...)
	return r, nil
}

// interval returns an interval's LSNs and the epoch at its end. It fails at a gap, unless p.Incomplete is set. An
// interval that ends before it begins is empty; a time and an LSN are compared by the commits between them.
func (h History) interval(p history.Ref) (from, to history.LSN, i int, err error) {
	if to, i, err = h.resolveEpoch(p.AsOf); err != nil {
		return 0, 0, 0, err
	}
	since := p.Since
	if since == (history.AsOf{}) {
		since.LSN = h.t.Since
	}
	if _, held := h.t.HeldAt(since); held || to < h.t.Since { // the versions around a held state have expired
		return 0, 0, 0, h.t.TooOld()
	}

	for k := range h.t.Gaps {
		g := &h.t.Gaps[k]
		if !isNow(p.AsOf) && atOrBefore(p.AsOf, g.From) || atOrAfter(since, g.To) {
			continue
		}
		if p.Incomplete == nil {
			return 0, 0, 0, h.gapError(g)
		}
		p.Incomplete(sqlerr.From(h.gapError(g)).WithDetail("Versions within this gap are missing. All earlier versions " +
			"are shown as ending with the gap, and all rows as beginning again there."))
		if !atOrBefore(since, g.From) {
			since = history.AsOf{LSN: g.To.LSN}
		}
	}

	if from, err = h.resolveLSN(since); err != nil || from <= to && !backwards(&p) {
		return from, to, i, err
	}
	if backwards(&p) {
		return to + 1, to, i, nil
	}
	empty, err := h.log.hasNoCommits(to, from)
	if empty {
		from = to
	}
	return from, to, i, err
}

// backwards reports whether an interval of two times or two LSNs ends before it begins.
func backwards(p *history.Ref) bool {
	if isNow(p.AsOf) || p.AsOf.Time.IsZero() != p.Since.Time.IsZero() {
		return false
	}
	return p.AsOf.Time.Before(p.Since.Time) || p.AsOf.Time.IsZero() && p.AsOf.LSN < p.Since.LSN
}

// through returns the last generation with epoch i's columns, and SQL for the LSN at which it was replaced, or NULL.
func (h History) through(i int) (n int, ended string) {
	n = h.t.Epochs[i].N
	for k := i + 1; k < len(h.t.Epochs); k++ {
		e := &h.t.Epochs[k]
		if plan, ok := columnMapping(h.t.shapeOf(k-1), h.t.shapeOf(k)); e.N != n && (!ok || plan != nil) {
			return n, fmt.Sprint(uint64(e.In.LSN))
		}
		n = e.N
	}
	return n, "NULL"
}

// carried lists a definition's columns as read from another generation. Columns added later are NULL.
func (h History) carried(g *Generation, to *change.Relation, r *Rows) (cols string, err error) {
	stored := h.t.ShapeVersion(g.Version)
	from := renumber(stored, h.t.successors(stored, to))
	for k := range to.Columns {
		c := &to.Columns[k]
		j := origin(from, c)
		value := fmt.Sprintf("c%d", j)
		switch {
		case j < 0:
			value = "NULL"
		case from.Columns[j].TypeOID != c.TypeOID && from.Columns[j].AttNum == stored.Columns[j].AttNum:
			return "", sqlerr.New(sqlerr.FeatureNotSupported,
				"column %q of table %q had another type within the interval", c.Name, to.Name).
				WithHint("Query the time before position %s and the time after it separately.", h.t.Epochs.generationEnd(g.N))
		case g.Types[j] != r.Types[k] && r.Types[k] == "VARCHAR":
			value = asText(value, g.Types[j])
		}
		cols += fmt.Sprintf("%s::%s AS c%d, ", value, r.Types[k], k)
	}
	return cols, nil
}
