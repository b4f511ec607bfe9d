package table

import (
	"fmt"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// Diff returns a SELECT of the differences between two points in time; see shadow.DB.Diff.
func (h History) Diff(before, after history.AsOf) (string, error) {
	a, err := h.sideOf(before)
	if err != nil {
		return "", err
	}
	b, err := h.sideOf(after)
	if err != nil {
		return "", err
	}
	if k := Keys(b.rel); len(k) > 0 && sameKey(a.rel, b.rel) {
		return diffByKey(a, b, k), nil
	}
	return diffByRow(a, b)
}

// side is a table at one of the two points in time.
type side struct {
	Rows
	rel *change.Relation
}

func (h History) sideOf(a history.AsOf) (*side, error) {
	if !h.t.Synced {
		_, err := h.Rows(history.Ref{})
		return nil, err
	}
	at, i, err := h.within(a)
	if err != nil {
		return nil, err
	}
	r, err := h.asOf(i, at, true)
	return &side{r, h.t.shapeOf(i)}, err
}

func sameKey(a, b *change.Relation) bool {
	k, l := Keys(a), Keys(b)
	if len(k) != len(l) {
		return false
	}
	for i := range l {
		if origin(a, &b.Columns[l[i]]) != k[i] || a.Columns[k[i]].TypeOID != b.Columns[l[i]].TypeOID {
			return false
		}
	}
	return true
}

// list selects a side's columns as c0, c1, ..., with the marker column there.
func (s *side) list() string {
	cols := []string{"true AS there"}
	for i, name := range s.Names {
		cols = append(cols, fmt.Sprintf("%s AS c%d", quote.Ident(types.Column(name)), i))
	}
	return "SELECT " + strings.Join(cols, ", ") + " FROM (" + s.SQL + ")"
}

func diffByKey(a, b *side, key []int) string {
	on := make([]string, len(key))
	for i, k := range key {
		on[i] = fmt.Sprintf("a.c%d = b.c%d", origin(a.rel, &b.rel.Columns[k]), k)
	}
	return joined(a, b, "("+a.list()+")", "("+b.list()+")", strings.Join(on, " AND "), key)
}

// diffByRow compares multisets of whole rows, which must have the same columns. A deleted and an inserted row count as
// an update if no other differing row has their primary key.
func diffByRow(a, b *side) (string, error) {
	if plan, ok := columnMapping(a.rel, b.rel); !ok || plan != nil {
		return "", sqlerr.New(sqlerr.FeatureNotSupported,
			"cannot compare table %q: its columns changed, and the two states share no key", b.rel.Name)
	}
	cols, was := make([]string, len(b.Names)), make([]string, len(b.Names))
	for k := range b.Names {
		cols[k] = fmt.Sprintf("c%d", k)
		was[k] = cols[k]
		if a.Types[k] != b.Types[k] {
			was[k] = pgText(was[k], a.Types[k]) + " AS " + was[k]
		}
	}
	all, key, pair := strings.Join(cols, ", "), PrimaryKey(b.rel), "NULL::INTEGER"
	if key != nil {
		name := make([]string, len(key))
		for i, k := range key {
			name[i] = cols[k]
		}
		pair = fmt.Sprintf("CASE WHEN sum(abs(n)) OVER (PARTITION BY %[1]s, n > 0) = 1 THEN row(%[1]s) END",
			strings.Join(name, ", "))
	}
	both := &side{Rows{Names: b.Names, Types: b.Types}, b.rel}
	rows := "(SELECT *, true AS there FROM differing, LATERAL (SELECT unnest(range(abs(n)::BIGINT))) WHERE n %s 0)"
	return fmt.Sprintf(`WITH differing AS MATERIALIZED (SELECT *, %s AS pair
FROM (SELECT %s, sum(n) AS n FROM (SELECT %s, -1 AS n FROM (%s) UNION ALL SELECT %[2]s, 1 FROM (%[5]s))
GROUP BY %[2]s HAVING sum(n) <> 0))
`, pair, all, strings.Join(was, ", "), a.list(), b.list()) +
		joined(both, both, fmt.Sprintf(rows, "<"), fmt.Sprintf(rows, ">"), "a.pair = b.pair", key), nil
}

// joined joins the rows before and after, and selects those that differ, ordered by the key if there is one.
func joined(a, b *side, before, after, on string, key []int) string {
	var order, differs, names []string
	id := "NULL::VARCHAR"
	if key != nil {
		of := make([]int, len(key))
		for i, k := range key {
			of[i] = origin(a.rel, &b.rel.Columns[k])
			order = append(order, fmt.Sprintf("coalesce(a.c%d, b.c%d)", of[i], k))
		}
		id = fmt.Sprintf("CASE WHEN b.there THEN %s ELSE %s END", b.json("b.", key), a.json("a.", of))
	}
	for k := range b.rel.Columns {
		c := &b.rel.Columns[k]
		j := origin(a.rel, c)
		if j < 0 {
			continue
		}
		l, r := fmt.Sprintf("a.c%d", j), fmt.Sprintf("b.c%d", k)
		if key == nil {
			order = append(order, fmt.Sprintf("coalesce(%s, %s)", l, r))
		}
		if a.Types[j] != b.Types[k] {
			l, r = pgText(l, a.Types[j]), pgText(r, b.Types[k])
		}
		differs = append(differs, l+" IS DISTINCT FROM "+r)
		names = append(names, fmt.Sprintf("CASE WHEN %s IS DISTINCT FROM %s THEN %s END", l, r,
			quote.Standard(arrayItem(c.Name))))
	}
	both := "a.there AND b.there"
	return fmt.Sprintf(`SELECT CASE WHEN a.there IS NULL THEN 'inserted'
WHEN b.there IS NULL THEN 'deleted' ELSE 'updated' END AS change,
%s AS primary_key,
CASE WHEN a.there THEN %s END AS before, CASE WHEN b.there THEN %s END AS after,
CASE WHEN %s THEN '{' || concat_ws(',', %s) || '}' END AS changed_columns
FROM %s a FULL JOIN %s b ON %s
WHERE a.there IS NULL OR b.there IS NULL OR %s
ORDER BY %s, change, before, after`, id, a.json("a.", nil), b.json("b.", nil), both, strings.Join(names, ", "),
		before, after, on, strings.Join(differs, " OR "), strings.Join(order, ", "))
}

func arrayItem(name string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(name) + `"`
}

// json returns SQL that prints the columns in only (nil = all) as the change log does.
func (s *side) json(prefix string, only []int) string {
	if only == nil {
		for i := range s.Names {
			only = append(only, i)
		}
	}
	cols := JSONColumns(s.rel)
	var b strings.Builder
	b.WriteString("'{'")
	for n, i := range only {
		sep := ", "
		if n == 0 {
			sep = ""
		}
		col := fmt.Sprintf("%sc%d", prefix, i)
		fmt.Fprintf(&b, " || %s || coalesce(%s, 'null')", quote.Standard(sep+string(cols[i].name)),
			jsonText(col, s.Types[i], cols[i].form))
	}
	b.WriteString(" || '}'")
	return "(" + b.String() + ")"
}
