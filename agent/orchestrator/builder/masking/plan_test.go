package masking

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/sqlerr"
)

// ask runs catalog queries on a server.
func ask(t testing.TB, s *pgtest.Server, db string) catalog.Query {
	return func(_ context.Context, sql string) ([]string, error) {
		var out []string
		for _, row := range s.Query(t, db, sql) {
			out = append(out, row[0])
		}
		return out, nil
	}
}

// rulesOf parses statements that lack the beginning.
func rulesOf(t testing.TB, texts ...string) []Rule {
	t.Helper()
	var out []Rule
	for _, text := range texts {
		r, err := ParseRule("MASK COLUMN " + text)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, r)
	}
	return out
}

// refusals are tables with a rule that they do not allow, the SQLSTATE, the column and a part of the reason.
var refusals = []struct{ table, rule, code, column, reason string }{
	{"(a text)", "t.b", "42703", "b", "names it"},
	{"(a text)", "u.a", "42P01", "", "names it"},
	{"(a int)", "t.a USING email", "42804", "a", "does not suit"},
	{"(a text)", "t.a USING noise 0.1", "42804", "a", "does not suit"},
	{"(a date)", "t.a USING noise 0.1", "42804", "a", "does not suit"},
	{"(a interval)", "t.a", "0A000", "a", "cannot be masked"},
	{"(a jsonpath)", "t.a", "0A000", "a", "cannot be masked"},
	{"(a text); CREATE TABLE u (b int); CREATE TYPE pair AS (x code); ALTER TABLE t ADD c pair", "t.c", "0A000", "c",
		"cannot be masked"},
	{"(a text); CREATE UNIQUE INDEX i ON t (md5(left(a, 3)))", "t.a", "23505", "a", `index "i"`},
	{"(a text); CREATE UNIQUE INDEX i ON t (hashtext(a))", "t.a", "23505", "a", `index "i"`},
	{"(a int); CREATE UNIQUE INDEX i ON t ((a % 10))", "t.a", "23505", "a", `index "i"`},
	{"(a text); CREATE UNIQUE INDEX i ON t (coalesce(a, 'x'))", "t.a", "23505", "a", `index "i"`},
	{"(a text); CREATE UNIQUE INDEX i ON t (md5(a))", "t.a USING constant 'x'", "23505", "a", `index "i"`},
	{"(a text NOT NULL)", "t.a USING null", "23502", "a", "NOT NULL"},
	{"(a varchar(3))", "t.a USING constant 'long'", "22001", "a", "longer than 3"},
	{"(a int)", "t.a USING constant 'x'", "22P02", "a", "not known to be a value"},
	{"(a smallint)", "t.a USING constant 70000", "22P02", "a", "not known to be a value"},
	{"(a numeric(4,2))", "t.a USING constant 100", "22P02", "a", "not known to be a value"},
	{"(a text UNIQUE)", "t.a USING constant 'x'", "23505", "a", "t_a_key"},
	{"(a int UNIQUE)", "t.a USING noise 0.1", "23505", "a", "t_a_key"},
	{"(a varchar(8) UNIQUE)", "t.a USING hash", "23505", "a", "could produce duplicates"},
	{"(a float8 UNIQUE)", "t.a", "23505", "a", "could produce duplicates"},
	{"(a text, b int, UNIQUE (b, a))", "t.a USING constant 'x'", "23505", "a", "t_b_a_key"},
	{"(a text); CREATE UNIQUE INDEX i ON t (left(a, 3))", "t.a", "23505", "a", `index "i"`},
	{"(a text, b text); CREATE UNIQUE INDEX i ON t (b) WHERE a = 'active'", "t.a", "23505", "a", "condition"},
	{"(a text, b text GENERATED ALWAYS AS (left(a, 2)) STORED UNIQUE)", "t.a", "23505", "a", "t_b_key"},
	{"(a text, b text GENERATED ALWAYS AS (lower(a)) STORED)", "t.b", "428C9", "b", "generated"},
	{"(a int4range, b int, EXCLUDE USING gist (a WITH &&))", "t.a USING constant 'x'", "22P02", "a", "not known"},
	{"(a inet, EXCLUDE USING gist (a inet_ops WITH &&))", "t.a", "23P01", "a", "t_a_excl"},
	{"(a text CHECK (a IN ('x', 'y')))", "t.a", "23514", "a", "t_a_check"},
	{"(a text CHECK (a IN ('x', 'y')))", "t.a USING constant 'z'", "23514", "a", "t_a_check"},
	{"(a text CHECK (a ~ '^AB[0-9]+$'))", "t.a", "23514", "a", "t_a_check"},
	{"(a text CHECK (a LIKE 'http%'))", "t.a", "23514", "a", "t_a_check"},
	{"(a int CHECK (a BETWEEN 0 AND 120))", "t.a", "23514", "a", "t_a_check"},
	{"(a date, b date, CONSTRAINT later CHECK (a < b))", "t.b", "23514", "b", "later"},
	{"(a text CHECK (a IS NOT NULL))", "t.a USING null", "23514", "a", "t_a_check"},
	{"(a code)", "t.a", "23514", "a", "code_check"},
	{"(a text) PARTITION BY LIST (a)", "t.a", "0A000", "a", "partition key"},
	{"(a text PRIMARY KEY); CREATE TABLE u (b text REFERENCES t)", "u.b USING constant 'x'", "23505", "a",
		"rule comes from"},
	{"(a text PRIMARY KEY); CREATE TABLE u (b text REFERENCES t)", "t.a USING text; u.b USING keep", "23503", "b",
		"u_b_fkey"},
}

// allowed are tables with rules that they do allow.
var allowed = []struct{ table, rule string }{
	{"(a text UNIQUE CHECK (a <> '' AND length(a) > 1 AND a ~ '^[^@\\s]+@[A-Za-z0-9.-]+$' AND a LIKE '%@%.%'))",
		"t.a USING email"},
	{"(a text, b text); CREATE UNIQUE INDEX ON t (lower(a)) WHERE a IS NOT NULL; CREATE UNIQUE INDEX ON t (b, " +
		"coalesce(a, ''))", "t.a"},
	{"(a text, b text GENERATED ALWAYS AS (lower(a)) STORED UNIQUE)", "t.a"},
	{"(a text, b int); CREATE UNIQUE INDEX ON t (b, encode(sha256(a::bytea), 'hex')); " +
		"CREATE UNIQUE INDEX ON t ((md5(lower(btrim(a)))::uuid))", "t.a"},
	{"(a text, b text, c jsonb); CREATE UNIQUE INDEX ON t (md5(a || ':' || coalesce(b, ''))); " +
		"CREATE UNIQUE INDEX ON t ((c ->> 'email'))", "t.a; t.b; t.c"},
	{"(a citext UNIQUE)", "t.a"},
	{"(a text CHECK (a IN ('x', 'y')))", "t.a USING constant 'x'"},
	{"(a text UNIQUE CHECK (a IN ('x', 'y')))", "t.a USING null"},
	{"(a int CHECK (a > 0 AND a < 1000), b numeric CHECK (b >= 0))", "t.a; t.b USING noise 0.1"},
	{"(a text, b text, CHECK (num_nonnulls(a, b) = 1), CHECK ((a IS NULL) <> (b IS NULL)))", "t.a"},
	{"(a int, b int4range, EXCLUDE USING gist (a WITH =, b WITH &&))", "t.a"},
	{"(a jsonb CHECK (jsonb_typeof(a) = 'object'), b text[] CHECK (cardinality(b) < 9))", "t.a; t.b"},
	{"(a text PRIMARY KEY); CREATE TABLE u (b text REFERENCES t)", "u.b USING null"},
	{"(a xml, b interval)", "t.a USING null; t.b USING keep"},
	{"(a lowered)", "t.a"},
	{"(a bytea UNIQUE CHECK (octet_length(a) = 20))", "t.a"},
}

func TestPlanRefusesOnlyRulesThatWouldBreakTheSchema(t *testing.T) {
	t.Parallel()
	s := pgtest.Start(t)
	ddl := `CREATE EXTENSION citext; CREATE EXTENSION btree_gist;
		CREATE DOMAIN code AS text CHECK (VALUE ~ '^X'); CREATE DOMAIN lowered AS text CHECK (VALUE = lower(VALUE));`
	allowed := allowed
	if pgtest.Major(t) >= 18 {
		allowed = append(slices.Clone(allowed), struct{ table, rule string }{
			"(a text, b daterange, PRIMARY KEY (a, b WITHOUT OVERLAPS))", "t.a"})
	}
	for i, c := range refusals {
		ddl += fmt.Sprintf("CREATE SCHEMA no%d; SET search_path = no%[1]d, public; CREATE TABLE t %s;", i, c.table)
	}

	for i, c := range allowed {
		ddl += fmt.Sprintf("CREATE SCHEMA yes%d; SET search_path = yes%[1]d, public; CREATE TABLE t %s;", i, c.table)
	}
	s.Exec(t, "postgres", ddl)
	all, err := ReadSchema(t.Context(), ask(t, s, "postgres"))
	if err != nil {
		t.Fatal(err)
	}

	plan := func(schema, rules string) error {
		one := Schema{Encoding: all.Encoding}
		one.Composites = all.Composites
		for _, r := range all.Relations {
			if r.Schema == schema {
				one.Relations = append(one.Relations, r)
			}
		}
		_, err := Make(one, rulesOf(t, strings.Split(schema+"."+strings.ReplaceAll(rules, "; ", "; "+schema+"."), "; ")...),
			Options{})
		return err
	}

	for i, c := range refusals {
		err := plan(fmt.Sprint("no", i), c.rule)
		if err == nil {
			t.Errorf("%s, %s: not refused", c.table, c.rule)
			continue
		}
		if e := sqlerr.From(err); e.Code != c.code || e.Column != c.column || !strings.Contains(e.Detail, c.reason) ||
			e.Hint == "" && !strings.HasPrefix(e.Code, "42") {
			t.Errorf("%s, %s: %s %q %s: %s; %s; want %s %q with %q and a hint",
				c.table, c.rule, e.Code, e.Column, e.Message, e.Detail, e.Hint, c.code, c.column, c.reason)
		}
	}

	for i, c := range allowed {
		if err := plan(fmt.Sprint("yes", i), c.rule); err != nil {
			t.Errorf("%s, %s: %v: %s; want it allowed", c.table, c.rule, err, sqlerr.From(err).Detail)
		}
	}
}

// shopSQL has a column of each kind that strict masking must handle.
const shopSQL = `
CREATE TYPE colour AS ENUM ('red', 'green');
CREATE TABLE customers (id int PRIMARY KEY, login text UNIQUE NOT NULL, email varchar(60), born date,
  state text CHECK (state IN ('new', 'old')),
	hue colour, address inet, data jsonb, photo bytea, tags text[], search tsvector,
	  initials text GENERATED ALWAYS AS (left(login, 2)) STORED);
CREATE TABLE orders (id int PRIMARY KEY, login text REFERENCES customers (login), phone text, region text NOT NULL,
  at timestamptz);
CREATE TABLE logs (region text, line text) PARTITION BY LIST (region);
CREATE TABLE logs_de PARTITION OF logs FOR VALUES IN ('de');
CREATE TABLE logs_fr PARTITION OF logs FOR VALUES IN ('fr');
`

func TestStrictPlanAgreesAcrossKeysAndPartitions(t *testing.T) {
	t.Parallel()
	s := pgtest.Start(t)
	s.Exec(t, "postgres", shopSQL)
	s.Exec(t, "postgres", `SET allow_system_table_mods = on; INSERT INTO pg_seclabel SELECT 'orders'::regclass,
	  'pg_class'::regclass, 3, 'anon',
		'MASKED WITH FUNCTION anon.random_phone()'`)
	schema, err := ReadSchema(t.Context(), ask(t, s, "postgres"))
	if err != nil {
		t.Fatal(err)
	}

	labels, err := ReadLabels(t.Context(), ask(t, s, "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	rules, err := Merge(rulesOf(t, "orders.region USING keep", "customers.login USING name"), labels)
	if err != nil {
		t.Fatal(err)
	}

	plan, err := Make(schema, rules, Options{Mode: Strict})
	if err != nil {
		t.Fatalf("%v: %s", err, sqlerr.From(err).Detail)
	}
	var got []string
	for _, table := range plan.Tables {
		for _, c := range table.Columns {
			got = append(got, table.Relation+"."+c.Name+" "+c.Using+": "+c.From)
		}
		got = append(got, table.Relation+" open: "+strings.Join(table.Open, " ")+strings.Join(table.Partitions, " "))
	}

	want := []string{
		"public.customers.address default: strict", "public.customers.born default: strict",
		"public.customers.data default: strict", "public.customers.email " +
			"default: strict",
		"public.customers.initials name: computed from other columns", "public.customers.login name: rule",
		"public.customers.photo default: strict", "public.customers.search default: strict",
		`public.customers.state keep: check constraint "customers_state_check" lists its values`,
		"public.customers.tags default: strict", "public.customers open: hue id",
		"public.logs.line default: strict", "public.logs.region keep: the bounds of its partitions list its values",
		"public.logs open: public.logs_de public.logs_fr",
		`public.orders.login name: foreign key "orders_login_fkey", as public.customers.login`,
		"public.orders.phone digits: rule", "public.orders.region keep: rule", "public.orders open: at id",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the plan is\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	again, err := Make(schema, rules, Options{Mode: Strict})
	one, _ := plan.JSON()
	two, _ := again.JSON()
	var read Plan
	if err != nil || string(one) != string(two) || json.Unmarshal(one, &read) != nil {
		t.Errorf("the plan is not canonical: %v\n%s\n%s", err, one, two)
	}
	if _, err := New(read, key); err != nil {
		t.Errorf("a plan that was read from JSON: %v", err)
	}
}

func TestLabelsOfAllPoliciesApplyWithAnonFirst(t *testing.T) {
	t.Parallel()
	s := pgtest.Start(t)
	s.Exec(t, "postgres", `CREATE TABLE t (a text, b text, c text, d text); SET allow_system_table_mods = on;
		INSERT INTO pg_seclabel SELECT 't'::regclass, 'pg_class'::regclass, column1, column2, column3 FROM (VALUES
		(1, 'analytics', 'NOT MASKED'), (1, 'devtests', 'MASKED WITH VALUE NULL'), (2, 'anon', 'NOT MASKED'),
		(2, 'devtests', 'MASKED WITH VALUE NULL'), (3, 'k_anonymity', 'QUASI IDENTIFIER'),
		(3, 'anon', 'INDIRECT IDENTIFIER')) v`)
	for _, c := range []struct {
		mode Mode
		want string
	}{{Rules, "a null, b keep"}, {Strict, "a null, b keep, c default, d default"}} {
		if c.mode == Strict {
			s.Exec(t, "postgres", "ALTER DATABASE postgres SET anon.privacy_by_default = True")
			s.Restart(t)
		}
		schema, err := ReadSchema(t.Context(), ask(t, s, "postgres"))
		if err != nil {
			t.Fatal(err)
		}

		labels, err := ReadLabels(t.Context(), ask(t, s, "postgres"))
		if err != nil {
			t.Fatal(err)
		}
		rules, err := Merge(nil, labels)
		if err != nil {
			t.Fatal(err)
		}

		plan, err := Make(schema, rules, Options{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, column := range plan.Tables[0].Columns {
			got = append(got, column.Name+" "+column.Using)
		}
		if strings.Join(got, ", ") != c.want || plan.Mode != c.mode {
			t.Errorf("%s: %v, want %s", plan.Mode, got, c.want)
		}
	}
}

func TestDisablingMaskingNeedsAReason(t *testing.T) {
	t.Parallel()
	for _, o := range []Options{{Mode: Off}, {Mode: Off, Reason: " "}, {Mode: "some"}} {
		if _, err := Make(Schema{}, nil, o); sqlerr.Code(err) != sqlerr.InvalidParameterValue {
			t.Errorf("%+v: %v, want SQLSTATE %q", o, err, sqlerr.InvalidParameterValue)
		}
	}
	plan, err := Make(Schema{}, nil, Options{Mode: Off, Reason: "test data"})
	if err != nil || plan.Reason != "test data" {
		t.Errorf("plan = %+v, %v; want the given reason", plan, err)
	}
}
