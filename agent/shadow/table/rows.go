package table

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Rows is a SELECT with its columns' names and DuckDB types.
type Rows struct {
	SQL   string
	Names []string
	Types []string
}

func (r *Rows) typeOf(column string) string {
	if i := slices.Index(r.Names, column); i >= 0 {
		return r.Types[i]
	}
	return ""
}

// Rows returns the SELECT of the table's rows, excluding partitions and child tables.
func (h History) Rows(p history.Ref) (Rows, error) {
	lost := h.t.Lost != nil && !isNow(p.AsOf) && (!h.t.LostBefore(h.t.Expired) || len(h.t.Held) > 0)
	if lost && !atOrBefore(p.AsOf, h.t.Lost.Looked) {
		return Rows{}, sqlerr.New(sqlerr.SnapshotTooOld, "no history for table %q after %s%s", h.t.Shape().Name,
			formatTime(h.t.Lost.Looked.Time), h.t.reason()).
			WithDetail("Its changes after position %s are not known, so it must be copied from the primary again.",
				h.t.Lost.Looked.LSN).
			WithHint("Use an earlier AS OF time, or try again when foreshadow.operations shows the copy as done.")
	}

	if !h.t.Synced && !lost && h.t.Unlogged {
		return Rows{}, sqlerr.New(sqlerr.ObjectNotInState, "unlogged table %q has not been read from the primary yet",
			h.t.Shape().Name).WithHint("Try again, or use an AS OF time at which it was logged.")
	}
	if !h.t.Synced && !lost {
		state, hint := "is being copied from the primary", "Try again when foreshadow.operations shows the copy as done."
		if h.t.Status() == NotCaptured {
			state = "cannot be read now" + h.t.reason()
			hint = "Run foreshadow check to see what capturing the table requires."
		}
		return Rows{}, sqlerr.New(sqlerr.ObjectNotInState, "table %q %s", h.t.Shape().Name, state).
			WithHint("%s", hint)
	}

	if p.Versions {
		return h.versions(p)
	}
	for _, c := range h.t.Shape().Columns {
		if !p.Historic && p.Expected.Contradicts(h.t.OID, c.Name, c.AttNum, types.ClassOf(c.TypeOID, c.TypMod)) {
			return Rows{}, history.ErrColumns
		}
	}

	if h.t.Unfilled && isNow(p.AsOf) {
		return Rows{}, sqlerr.New(sqlerr.ObjectNotInState, "materialized view \"%s\" has not been populated",
			h.t.Shape().Name).WithHint("Use the REFRESH MATERIALIZED VIEW command.")
	}
	if isNow(p.AsOf) {
		if h.t.Dropped != 0 {
			return Rows{}, sqlerr.New(sqlerr.UndefinedTable, "table %q was dropped on the primary", h.t.Shape().Name).
				WithHint("Use AS OF a time before it was dropped.")
		}
		return h.t.Layout().present(p.Unread), nil
	}

	if p.Historic {
		at, i, err := h.resolveEpoch(p.AsOf)
		if err != nil {
			return Rows{}, err
		}
		return h.asOf(i, at, true)
	}

	at, err := h.resolveLSN(p.AsOf)
	if err != nil {
		return Rows{}, err
	}
	return h.asOf(h.t.Epochs.indexAt(at), at, false)
}

func named(rel *change.Relation, g *Generation) Rows {
	var r Rows
	for i, c := range rel.Columns {
		r.Names, r.Types = append(r.Names, c.Name), append(r.Types, g.Types[i])
	}
	return r
}

// present selects the current rows without the unread columns, because each listed column costs planning time.
func (l Layout) present(unread []string) (r Rows) {
	left := make(map[string]bool, len(unread))
	for _, name := range unread {
		left[name] = true
	}
	var cols []string
	for i, c := range l.shape().Columns {
		if !left[c.Name] {
			r.Names, r.Types = append(r.Names, c.Name), append(r.Types, l.generation().Types[i])
			cols = append(cols, fmt.Sprintf("c%d AS %s", i, quote.Ident(types.Column(c.Name))))
		}
	}
	r.SQL = "SELECT " + selected(cols) + " FROM " + l.stored().View
	return r
}

func selected(cols []string) string { return cmp.Or(strings.Join(cols, ", "), "1") }

// list formats each column index with a pattern such as "c%d, ".
func list(form string, cols []int) string {
	var b strings.Builder
	for _, c := range cols {
		fmt.Fprintf(&b, form, c)
	}
	return b.String()
}

// asOf selects the rows as of an LSN from the generation of epoch i. If then is set, they have the columns of that
// time, and otherwise the current columns.
func (h History) asOf(i int, at history.LSN, then bool) (Rows, error) {
	g := &h.t.Gens[h.t.Epochs[i].N-1]
	from, to, now := h.t.shapeOf(i), h.t.Shape(), h.t.Current()
	if then {
		to, now = from, g
	}
	r := named(to, now)
	cols := make([]string, len(r.Names))
	for k, name := range r.Names {
		c, err := h.t.Layout().historic(from, to, g, now, k)
		if err != nil {
			return r, err
		}
		cols[k] = c + " AS " + quote.Ident(types.Column(name))
	}
	r.SQL = fmt.Sprintf("SELECT %[1]s FROM %[2]s WHERE lo <= %[4]d AND (hi IS NULL OR hi > %[4]d) UNION ALL SELECT "+
		"%[1]s FROM %[3]s WHERE lo <= %[4]d AND hi > %[4]d", selected(cols), h.t.Layout().uncompacted(g),
		h.historySource(g, at, at), uint64(at))
	return r, nil
}

// historic reads a current column from an older generation. An added column gets the value that the primary gave to
// existing rows.
func (l Layout) historic(from, to *change.Relation, g, now *Generation, k int) (string, error) {
	c := &to.Columns[k]
	j := origin(from, c)
	switch {
	case j < 0 && c.Rewrite:
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "column %q of table %q did not exist at this AS OF time",
			c.Name, to.Name).
			WithHint("Query the table itself, not a view of it.")
	case j < 0 && c.Missing != nil && now.Types[k] == "BLOB":
		return "from_hex(" + quote.Standard(strings.TrimPrefix(*c.Missing, `\x`)) + ")", nil
	case j < 0 && c.Missing != nil:
		return "CAST(" + quote.Standard(beforeChrist(*c.Missing, now.Types[k])) + " AS " + now.Types[k] + ")", nil
	case j < 0:
		return "NULL::" + now.Types[k], nil
	}
	return convert(l.column(g, j), g.Types[j], now.Types[k]), nil
}

// beforeChrist converts the BC suffix of PostgreSQL's date or timestamp text to DuckDB's "(BC)" after the date.
func beforeChrist(text, typ string) string {
	day, before := strings.CutSuffix(text, " BC")
	if !before || typ != "DATE" && !strings.HasPrefix(typ, "TIMESTAMP") {
		return text
	}
	date, clock, _ := strings.Cut(day, " ")
	return strings.TrimSpace(date + " (BC) " + clock)
}

// Snapshot describes the commits that a snapshot shows: all up to an LSN, except for the hidden ones.
type Snapshot struct {
	UpTo   history.LSN
	Hidden []history.LSN // in LSN order
}

// Contains returns SQL that is 1 if the commit in a column is visible, and otherwise 0.
func (v Snapshot) Contains(column string) string {
	if len(v.Hidden) == 0 {
		return fmt.Sprintf("(%s <= %d)::INTEGER", column, uint64(v.UpTo))
	}
	hidden := quote.List(v.Hidden, func(l history.LSN) string { return fmt.Sprint(uint64(l)) })
	return fmt.Sprintf("(%s <= %d AND %[1]s NOT IN (%[3]s))::INTEGER", column, uint64(v.UpTo), hidden)
}

// counted selects each version with its count in a snapshot. Older generations ended earlier and are not read.
func (l Layout) counted(v Snapshot) string {
	cols := list("c%d, ", l.generation().columnIndexes())
	return l.read(fmt.Sprintf("SELECT * FROM (SELECT %[1]s%[2]s - CASE WHEN hi IS NULL THEN 0 ELSE %[3]s END AS times FROM "+
		"%[4]s WHERE lo <= %[5]d UNION ALL SELECT %[1]s%[2]s - %[3]s AS times FROM %[6]s WHERE lo <= %[5]d) WHERE times <> 0",
		cols, v.Contains("lo"), v.Contains("hi"), l.uncompacted(l.generation()), uint64(v.UpTo), l.past()))
}

// past returns a FROM item for the current generation's local history.
func (l Layout) past() string {
	return l.gather(l.generation(), "lo, hi", func(store *Generation) string { return store.Stored(l.oid).Past })
}

// unite returns the union of tables' rows with the first table's columns. A column that any table stores as text is
// text in all. If same is set, all must have the same columns, as partitions do; a child table may have more.
func unite(sets []Rows, same bool) (string, error) {
	parts := make([]string, len(sets))
	for n, r := range sets {
		cols := make([]string, len(sets[0].Names))
		for i, name := range sets[0].Names {
			typ := r.typeOf(name)
			if typ == "" || same && len(r.Names) != len(cols) {
				return "", sqlerr.New(sqlerr.SnapshotTooOld, "the partitions or child tables had different columns at "+
					"this AS OF time")
			}
			cols[i] = quote.Ident(types.Column(name))
			if slices.ContainsFunc(sets, func(o Rows) bool { return o.typeOf(name) != typ }) && typ != "VARCHAR" {
				cols[i] = asText(cols[i], typ) + " AS " + cols[i]
			}
		}
		parts[n] = fmt.Sprintf("SELECT %s FROM (%s)", selected(cols), r.SQL)
	}
	return strings.Join(parts, " UNION ALL "), nil
}

// InSnapshot returns a SELECT of the rows that a snapshot of the primary shows. Everything up to its LSN must be
// stored. The columns are c0, c1, ... and times: the row's count, which can be negative.
func (h History) InSnapshot(s Snapshot) (string, error) {
	begun := h.t.Epochs.generationStart(h.t.Current().N)
	switch {
	case !h.t.Synced:
		return "", sqlerr.New(sqlerr.ObjectNotInState, "the table is being copied from the primary")
	case h.t.Dropped != 0:
		return "", sqlerr.New(sqlerr.UndefinedTable, "the table was dropped on the primary")
	case s.UpTo < begun || len(s.Hidden) > 0 && s.Hidden[0] <= begun: // the columns changed after or just before the snapshot
		return "", ErrMoved
	case h.t.Gaps.at(history.AsOf{LSN: s.UpTo}) != nil || len(s.Hidden) > 0 && h.t.Filter != nil && s.Hidden[0] <= h.t.Filter.LSN:
		return "", ErrMoved
	}
	return h.t.Layout().counted(s), nil
}

// ErrMoved means that a table's rows in a snapshot can no longer be determined. Retry with a new snapshot.
var ErrMoved = errors.New("the table's rows in this snapshot can no longer be determined")

// Summary returns the SELECT of the table's row in foreshadow.tables.
func (t *Table) Summary(merged history.LSN) string {
	rel, l := t.Shape(), t.Layout()
	return statement("summary", "t", t, "name", QualifiedName(rel), "identity", identityNames[rel.Identity],
		"base", l.base(), "newer", l.gather(l.generation(), "lo", l.newer),
		"merged", merged, "asText", strings.Join(t.AsText, ", "))
}

var identityNames = map[change.Identity]string{change.IdentityDefault: "default", change.IdentityFull: "full",
	change.IdentityIndex: "index", change.IdentityNothing: "nothing"}
