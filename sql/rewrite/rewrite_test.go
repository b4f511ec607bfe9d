package rewrite

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// relations are what the golden files ask.
var relations = map[string]*Relation{
	`"orders"`: {OID: 1, Schema: "public", Name: "orders", Columns: []Column{{Name: "id", OID: types.Int8}, {Name: "customer_id", OID: types.Int4},
		{Name: "amount", OID: types.Numeric, TypMod: 10<<16 | 2 + 4}, {Name: "weight", OID: types.Float8}, {Name: "qty", OID: types.Int2},
		{Name: "paid", OID: types.Bool}, {Name: "created_at", OID: types.TimestampTZ}, {Name: "day", OID: types.Date}, {Name: "note", OID: types.JSONB},
		{Name: "loose", OID: types.Numeric, TypMod: -1}}},
	`"customers"`: {OID: 2, Schema: "public", Name: "customers", Key: []string{"id"}, Columns: []Column{{Name: "id", OID: types.Int4}, {Name: "Name", OID: types.Text},
		{Name: "title", OID: types.Text, Collation: Collation{Collated: true}}, {Name: "mood", OID: 99999}}},
	`"devices"`: {OID: 4, Schema: "public", Name: "devices", Columns: []Column{{Name: "id", OID: types.Int4}, {Name: "mac", OID: 829}, {Name: "email", OID: 99998}, {Name: "size", OID: 3906},
		{Name: "alias", OID: types.Text, Collation: Collation{Collated: true, Nondeterministic: true}}, {Name: "label", OID: types.Text}, {Name: "photo", OID: types.Bytea}}},
	`"documents"`: {OID: 5, Schema: "public", Name: "documents", Columns: []Column{{Name: "id", OID: types.Int4}, {Name: "body", OID: types.XML}, {Name: "code", OID: types.BPChar, TypMod: 4 + 8},
		{Name: "price", OID: types.Money}}},
	`"letters"`: {OID: 6, Schema: "public", Name: "letters", Columns: []Column{{Name: "id", OID: types.Int4}, {Name: "body", OID: types.JSONB}}},
	`"foreshadow"."change_log"`: {OID: 7, Schema: "foreshadow", Name: "change_log", Columns: []Column{{Name: "seq", OID: types.Int8},
		{Name: "commit_time", OID: types.TimestampTZ}}},
	`"foreshadow"."rehearsals"`: {OID: 8, Schema: "foreshadow", Name: "rehearsals", Columns: []Column{{Name: "rehearsal", OID: types.Int8}}},
	`"foreshadow"."series"`: {OID: 3, Schema: "foreshadow", Name: "series", Columns: []Column{{Name: "series", OID: types.Text}, {Name: "description", OID: types.Text}},
		Hidden: map[string]string{"description": "s.kind = 'load'"}},
}

// described are the types that package types has no row for.
var described = map[uint32]Type{99999: {Name: "mood", Enum: true, Equal: ByText, Labels: []string{"sad", "ok"}}, 99998: {Name: "citext", Equal: ByLowerCase, Styled: true}, 829: {Name: "macaddr", Equal: ByText}, types.Money: {Name: "money", Monetary: true}, 3906: {Name: "numrange"}}

var (
	literalCast = regexp.MustCompile(`^(?:pg_catalog.concat\()?CAST\('(.*)' AS .*\)$`)
	typeIDs     = map[string]uint32{"timestamptz": types.TimestampTZ, "int4": types.Int4, "text": types.Text, "numeric": types.Numeric, "interval": types.Interval, "tid": 27, "int4[]": 1007, "date": types.Date}
)

// The input is PostgreSQL's SQL, and the output DuckDB's or an error. Each line "-- type value" supplies the next
// constant expression. Arguments set the database's encoding.
func TestTranslationsMatchGoldenFiles(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			run := translate
			if d.Cmd == "fallback" {
				run = func(sql string, _ Collation) (string, error) { return fallback(sql) }
			}
			text, err := run(d.Input, Collation{Recoded: d.HasArg("recoded") || d.HasArg("bytewise"), Bytewise: d.HasArg("bytewise")})
			if err != nil {
				e := sqlerr.From(err)
				return fmt.Sprintf("%s at %d: %s\n", e.Code, e.Position, e.Message)
			}
			return text + "\n"
		})
	})
}

func translate(input string, database Collation) (string, error) {
	var sql []string
	var oids []uint32
	var texts []*string
	for _, line := range strings.Split(input, "\n") {
		given, isConst := strings.CutPrefix(line, "-- ")
		if !isConst {
			sql = append(sql, line)
			continue
		}
		typ, v, _ := strings.Cut(given, " ")
		oids = append(oids, typeIDs[typ])
		texts = append(texts, &v)
	}

	q, err := Parse(strings.Join(sql, "\n"), nil)
	if err != nil {
		return "", err
	}
	if q.Kind != Select {
		return fmt.Sprintf("kind %d %s", q.Kind, q.Command), nil
	}

	q.OmitCTID()
	names, err := q.Constants(context.Background())
	if err != nil {
		return "", err
	}
	if len(names) != len(oids) {
		return "", fmt.Errorf("constants: %q", names)
	}

	in := Input{Relations: maps.Clone(relations), Types: described, ISODates: true, Plain: true}
	in.Relations[""] = &Relation{Default: database}
	for i, n := range names {
		in.Constants = append(in.Constants, Constant{SQL: n, OID: oids[i], TypMod: -1})
	}

	plan, err := q.Translate(in)
	if err != nil {
		return "", err
	}
	in.Values = append([]*string{}, texts...)
	for _, c := range plan.Constants[len(names):] {
		in.Values = append(in.Values, read(c.SQL))
	}
	if plan, err = q.Translate(in); err != nil {
		return "", err
	}

	text := strings.ReplaceAll(plan.body, "\x00", "")
	for _, u := range plan.Uses {
		if u.Function != "" {
			text += "\n" + u.CTE + " = " + u.Function + " " + strconv.Quote(*u.Args[0])
			continue
		}
		text += "\n" + u.CTE + " = " + u.Relation.Name
		for name := range u.Relation.Hidden {
			text += " without " + name
		}
		if key, ok := u.Key(); ok {
			text += fmt.Sprint(" with key ", key)
		}
		if w := u.Within(); w != (history.Within{}) {
			text += fmt.Sprintf(" within [%s, %s]", w.Since, w.Until)
		}
	}
	return text, nil
}

// read is what the mirror makes of a literal, where that is its text or an array of numbers; nil for anything else.
func read(sql string) *string {
	m := literalCast.FindStringSubmatch(sql)
	if m == nil {
		return nil
	}
	if strings.HasSuffix(sql, "[])") {
		m[1] = "[" + strings.Trim(m[1], "{}") + "]"
	}
	return &m[1]
}

// fallback prints each part as the columns and the conditions that the shadow is asked for, and the statement with
// the parts' numbers in their places.
func fallback(input string) (string, error) {
	q, err := Parse(input, nil)
	if err != nil {
		return "", err
	}
	names, err := q.Constants(context.Background())
	if err != nil {
		return "", err
	}

	in := Input{Relations: relations, Types: described, ISODates: true, Plain: true, Gathering: set("array_agg unnest")}
	for _, n := range names {
		in.Constants = append(in.Constants, Constant{SQL: n, OID: types.Int4, TypMod: -1})
	}
	l, err := q.Fallback(in, true)
	if err != nil {
		return "", err
	}

	var out strings.Builder
	bodies := make([]string, len(l.Parts))
	for i, part := range l.Parts {
		asked := part.Query
		if part.Filtered != nil {
			asked = part.Filtered
		}
		text, err := printed(asked.stmt)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(&out, text)
		bodies[i] = fmt.Sprint("SELECT ", i+1)
	}

	if l.Undeclared != "" {
		fmt.Fprintf(&out, "%s is without its declaration\n", l.Undeclared)
	}
	text, err := l.SQL(bodies)
	return out.String() + text, err
}

// The binary format does not depend on lc_monetary.
func TestMoneyAsTextNeedsAMatchingLocale(t *testing.T) {
	t.Parallel()
	for _, in := range []Input{{}, {Dollars: true}, {Formats: []int16{0, 0}}, {Formats: []int16{0, 1}}, {Formats: []int16{1, 0}}} {
		q, err := Parse("SELECT id, price FROM documents", nil)
		if err != nil {
			t.Fatal(err)
		}
		in.Relations, in.Types, in.Plain = relations, described, true
		_, err = q.Translate(in)
		if read := in.Dollars || in.Formats != nil && in.Formats[1] == 1; (err == nil) != read {
			t.Errorf("lc_monetary = C: %t, formats %v: %v, want success = %t", in.Dollars, in.Formats, err, read)
		}
	}
}

func TestPlanSelectsOnlyUsedColumnsFromDefinitions(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]string{
		"SELECT description FROM foreshadow.series": `WITH r1 AS (SELECT CAST(CASE WHEN s.kind = 'load' THEN NULL ELSE s."description" END AS VARCHAR) AS c2 FROM (SELECT 1) AS s)
SELECT CAST(s2.c1 AS VARCHAR) AS c1 FROM (SELECT t1.c2 AS c1 FROM r1 AS t1) AS s2`,
		"SELECT title FROM customers WHERE title = 'r1 AS t1'": `SELECT CAST(s2.c1 AS VARCHAR) AS c1 FROM (SELECT t1.c3 AS c1 FROM ` +
			`(SELECT CAST(s."title" AS VARCHAR) AS c3 FROM (SELECT 1) AS s) AS t1 WHERE (t1.c3 = 'r1 AS t1')) AS s2`,
		"SELECT count(*) FROM customers": `SELECT CAST(s2.c1 AS BIGINT) AS c1 FROM (SELECT count(*) AS c1 FROM (SELECT 1 AS c0 FROM (SELECT 1) AS s) AS t1) AS s2`,
	} {
		q, err := Parse(sql, nil)
		if err != nil {
			t.Fatal(err)
		}
		plan, err := q.Translate(Input{Relations: relations, Types: described})
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.SQL([]string{"SELECT 1"}); got != want {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}

// Without its schema, even pg_catalog, a name could refer to a temporary table.
func TestDroppedNamesKeepTheirSchema(t *testing.T) {
	t.Parallel()
	q, err := Parse("DROP TABLE pg_catalog.a, b", nil)
	if err != nil {
		t.Fatal(err)
	}
	c, ok := q.Change()
	if want := []RelationName{{Schema: "pg_catalog", Name: "a"}, {Name: "b"}}; !ok || !slices.Equal(c.Of, want) {
		t.Errorf("%v %v, want %v", ok, c.Of, want)
	}
}

// FuzzTranslate checks that the translator never panics.
func FuzzTranslate(f *testing.F) {
	for _, s := range []string{"select * from orders", "select avg(amount) over (order by id) from orders group by 1", "with recursive a as (select 1 union all select 1 from a) table a",
		"select (select), row(1), array[1], t.* from orders t join customers using (id) limit null", "select case when 1 then end from orders", "values (1,2),(3)"} {
		f.Add(s)
	}
	f.Add("with recursive a as (select 1 union all select from a) table a")

	f.Fuzz(func(t *testing.T, s string) {
		q, err := Parse(s, nil)
		if err != nil || q.Kind != Select {
			return
		}
		names, err := q.Constants(context.Background())
		if err != nil {
			return
		}

		in := Input{Relations: relations, Types: described}
		for _, n := range names {
			in.Constants = append(in.Constants, Constant{SQL: n, OID: types.Int4})
		}
		if _, err := q.Translate(in); sqlerr.Code(err) == sqlerr.Internal {
			t.Fatal(err)
		}

		l, err := q.Fallback(in, true)
		if err == nil {
			_, err = l.SQL(slices.Repeat([]string{"SELECT 1"}, len(l.Parts)))
		}
		if sqlerr.Code(err) == sqlerr.Internal {
			t.Fatal(err)
		}
	})
}
