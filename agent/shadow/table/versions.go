package table

import (
	"fmt"
	"slices"
	"strings"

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
// The query is slow on a table that is not fully replicated, because it examines each of its retained commits to find
// the times of the versions.
func (h History) versions(p history.Ref) (Rows, error) {
	from, to, i, err := h.interval(p)
	if err != nil {
		return Rows{}, err
	}

	last, ended := h.through(i)
	now := &h.t.Gens[last-1]
	r := named(h.t.shapeOf(i), now)
	var parts []string
	for n := range last {
		store := &h.t.Gens[n]
		if h.t.storageEnd(store.N) <= from && !now.reads(store.N) {
			continue
		}
		cols, err := h.versionColumns(store, now, i, from)
		if err != nil && p.Incomplete != nil {
			p.Incomplete(sqlerr.From(err).WithDetail("The versions with the other type are not shown."))
			continue
		}
		if err != nil {
			return r, err
		}

		sources := []string{h.historyIn(store, h.t.EndedVersions(store.N), from, to)}
		if now.reads(store.N) && h.t.endedByCopy(store.N) == 0 {
			sources = append(sources, h.t.Layout().uncompactedIn(store))
		}
		for _, rows := range sources {
			parts = append(parts, fmt.Sprintf("SELECT %slo, least(hi, %s)::UBIGINT AS hi FROM %s b WHERE lo <= %d AND "+
				"(b.hi IS NULL OR b.hi > %d AND b.hi > lo)", cols, ended, rows, uint64(to), uint64(from)))
		}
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
		before, after := h.t.shapeOf(k-1), h.t.shapeOf(k)
		if plan, ok := columnMapping(before, after); e.N != n && (!ok || plan != nil || retyped(before, after) != nil) {
			return n, fmt.Sprint(uint64(e.In.LSN))
		}
		n = e.N
	}
	return n, "NULL"
}

// versionColumns returns the select list that reads the versions in a generation's storage with the columns of an epoch,
// in the types of now. A version has the values that it had in the generation in which it ended. Those that ended by
// from do not matter.
func (h History) versionColumns(store, now *Generation, epoch int, from history.LSN) (string, error) {
	last := min(h.t.Layout().lastReader(store.N), now.N)
	values, err := h.carried(store, &h.t.Gens[last-1], now, epoch)
	if err != nil {
		return "", err
	}

	later, cases := values, make([]string, len(values))
	for n := last - 1; n >= store.N && h.t.Epochs.generationEnd(n) > from; n-- {
		earlier, err := h.carried(store, &h.t.Gens[n-1], now, epoch)
		if err != nil {
			return "", err
		}
		for k := range earlier {
			if earlier[k] != later[k] {
				cases[k] = fmt.Sprintf("WHEN b.hi <= %d THEN %s %s", uint64(h.t.Epochs.lastCommitIn(n)), earlier[k], cases[k])
			}
		}
		later = earlier
	}

	return quote.Join(now.columnIndexes(), "", func(k int) string {
		if cases[k] == "" {
			return fmt.Sprintf("%s AS c%d, ", values[k], k)
		}
		return fmt.Sprintf("CASE %sELSE %s END AS c%d, ", cases[k], values[k], k)
	}), nil
}

// carried returns an epoch's columns, in the types of now, for a row of store as generation g shows it. Columns added
// after g are NULL.
func (h History) carried(store, g, now *Generation, epoch int) (values []string, err error) {
	stored, to := h.t.ShapeVersion(g.Version), h.t.shapeOf(epoch)
	from := renumber(stored, h.t.successors(stored, to))
	for k := range to.Columns {
		c := &to.Columns[k]
		j := origin(from, c)
		if j < 0 {
			values = append(values, "NULL::"+now.Types[k])
			continue
		}

		hadOtherType := from.Columns[j].TypeOID != c.TypeOID && from.Columns[j].AttNum == stored.Columns[j].AttNum
		if hadOtherType && !h.t.wasAlteredInPlace(c, h.t.Epochs.lastIn(g.N), epoch) {
			return nil, sqlerr.New(sqlerr.FeatureNotSupported,
				"column %q of table %q had another type within the interval", c.Name, to.Name).
				WithHint("Query the time before position %s and the time after it separately.", h.t.Epochs.generationEnd(g.N))
		}
		values = append(values, convert(h.t.Layout().value(store, g, "b.", j), g.Types[j], now.Types[k]))
	}
	return values, nil
}
