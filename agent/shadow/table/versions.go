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
func (t History) versions(p history.Ref) (Rows, error) {
	from, to, i, err := t.interval(p)
	if err != nil {
		return Rows{}, err
	}
	shape := t.shapeOf(i)
	last, ended := t.through(i)
	now := &t.Gens[last-1]
	r := named(shape, now)
	parts := []string{fmt.Sprintf("SELECT %slo, coalesce(hi, %s)::UBIGINT AS hi FROM (%s) WHERE lo <= %d AND (hi IS "+
		"NULL OR hi > %d AND hi > lo)", list("c%d, ", now.columnIndexes()), ended, t.uncompacted(now), uint64(to), uint64(from))}
	for n := range last {
		g := &t.Gens[n]
		if t.Epochs.left(g.N) <= from {
			continue
		}
		cols, err := t.carried(g, shape, &r)
		if err != nil {
			return r, err
		}
		parts = append(parts, fmt.Sprintf("SELECT %slo, hi FROM %s WHERE lo <= %d AND hi > %d", cols, t.historySource(g, from, to),
			uint64(to), uint64(from)))
	}
	cols := ""
	for k, name := range r.Names {
		value := fmt.Sprintf("v.c%d", k)
		if slices.Contains(t.Large, name) && ValueFunctions[r.Types[k]] != "" {
			value = reading(value, r.Types[k])
		}
		cols += fmt.Sprintf("%s AS %s, ", value, quote.Ident(types.Column(name)))
	}
	begin := fmt.Sprintf("greatest(v.lo, %d)", uint64(t.Since))
	r.SQL = fmt.Sprintf("WITH m AS (%s) SELECT %scoalesce(%s, f.at) AS valid_from, coalesce(%s, u.at) AS valid_to, "+
		"v.lo AS valid_from_lsn, v.hi AS valid_to_lsn FROM (%s) v "+
		"ASOF LEFT JOIN m f ON %s >= f.lsn ASOF LEFT JOIN m u ON v.hi >= u.lsn", t.times(), cols,
		t.committed(begin), t.committed("v.hi"), strings.Join(parts, " UNION ALL "), begin)
	if to < from {
		r.SQL += " WHERE false"
	}
	r.Names, r.Types = append(r.Names, validity.Names...), append(r.Types, validity.Types...)
	return r, nil
}

// interval returns an interval's LSNs and the epoch at its end. It fails unless the rows are known throughout. An
// interval that ends before it begins is empty; a time and an LSN are compared by the commits between them.
func (t History) interval(p history.Ref) (from, to history.LSN, i int, err error) {
	if to, i, err = t.within(p.AsOf); err != nil {
		return 0, 0, 0, err
	}
	since := p.Since
	if since == (history.AsOf{}) {
		since.LSN = t.Since
	}
	for k := range t.Gaps {
		if g := &t.Gaps[k]; (p.AsOf == (history.AsOf{}) || !notAfter(p.AsOf, g.From)) && !notBefore(since, g.To) {
			return 0, 0, 0, t.notKnown(g)
		}
	}
	if from, err = t.position(since); err != nil || from <= to && !backwards(&p) {
		return from, to, i, err
	}
	if backwards(&p) {
		return to + 1, to, i, nil
	}
	empty, err := t.log.empty(to, from)
	if empty {
		from = to
	}
	return from, to, i, err
}

// backwards reports whether an interval of two times or two LSNs ends before it begins.
func backwards(p *history.Ref) bool {
	if p.AsOf == (history.AsOf{}) || p.AsOf.Time.IsZero() != p.Since.Time.IsZero() {
		return false
	}
	return p.AsOf.Time.Before(p.Since.Time) || p.AsOf.Time.IsZero() && p.AsOf.LSN < p.Since.LSN
}

// through returns the last generation with epoch i's columns, and SQL for the LSN at which it was replaced, or NULL.
func (t History) through(i int) (n int, ended string) {
	n = t.Epochs[i].N
	for k := i + 1; k < len(t.Epochs); k++ {
		e := &t.Epochs[k]
		if plan, ok := columnMapping(t.shapeOf(k-1), t.shapeOf(k)); e.N != n && (!ok || plan != nil) {
			return n, fmt.Sprint(uint64(e.In.LSN))
		}
		n = e.N
	}
	return n, "NULL"
}

// carried lists a definition's columns as read from another generation. Columns added later are NULL.
func (t History) carried(g *Generation, to *change.Relation, r *Rows) (cols string, err error) {
	from := t.ShapeVersion(g.Version)
	for k := range to.Columns {
		c := &to.Columns[k]
		j := origin(from, c)
		value := fmt.Sprintf("c%d", j)
		switch {
		case j < 0:
			value = "NULL"
		case from.Columns[j].TypeOID != c.TypeOID:
			return "", sqlerr.New(sqlerr.FeatureNotSupported,
				"column %q of table %q had another type within the interval", c.Name, to.Name).
				WithHint("Query the time before position %s and the time after it separately.", t.Epochs.left(g.N))
		case g.Types[j] != r.Types[k] && r.Types[k] == "VARCHAR":
			value = asText(value, g.Types[j])
		}
		cols += fmt.Sprintf("%s::%s AS c%d, ", value, r.Types[k], k)
	}
	return cols, nil
}

// committed returns SQL for the time of the table's commit at an LSN, or NULL. DuckDB evaluates it only for rows that
// pass the statement's conditions.
func (t History) committed(lsn string) string {
	return fmt.Sprintf("(SELECT min(commit_time) FROM log WHERE oid = %d AND lsn = %s)", t.OID, lsn)
}

// times returns a SELECT of the times of LSNs that are not commits: the table's copies, column changes and renewals.
// For renewals by earlier releases, only the preceding commits are known.
func (t History) times() string {
	var parts []string
	if t.Renewed.LSN > 0 {
		parts = append(parts, fmt.Sprintf("SELECT lsn, min(commit_time) AS at FROM log WHERE oid = %d GROUP BY lsn", t.OID),
			fmt.Sprintf("SELECT lsn, read_at FROM renewals WHERE oid = %d", t.OID))
	}
	marks := []Mark{{LSN: t.Since, Time: t.SinceTime}}
	for _, e := range t.Epochs {
		marks = append(marks, e.In)
	}
	if t.Dropped != 0 {
		marks = append(marks, t.droppedAt())
	}
	for _, m := range marks {
		parts = append(parts, fmt.Sprintf("SELECT %d::UBIGINT AS lsn, TIMESTAMPTZ '%s' AS at", uint64(m.LSN), formatTime(m.Time)))
	}
	return strings.Join(parts, " UNION ALL ")
}
