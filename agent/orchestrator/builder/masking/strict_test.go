package masking

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

func schemaOf(t *testing.T, s *pgtest.Server, ddl string) Schema {
	t.Helper()
	s.Exec(t, "postgres", ddl)
	schema, err := ReadSchema(t.Context(), ask(t, s, "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

func TestStrictMaskingGivesValidValuesOfEveryType(t *testing.T) {
	t.Parallel()
	s := pgtest.Start(t)
	schema := schemaOf(t, s, `CREATE TYPE geo AS (at point, label text); CREATE TYPE span AS (low int, high int);
		CREATE TYPE postal AS (street text, floor int, phone bigint, geo geo, tags text[], note text);
		CREATE TABLE taxes (id int PRIMARY KEY);
		CREATE TABLE t (phone bigint, "dateOfBirth" date, mac macaddr, home point, area polygon, latitude float8,
			address postal, earlier postal[], doc xml, query tsquery,
			capacity int, phone_id bigint, phone_verified_at timestamptz, tax_id int REFERENCES taxes, range span);
		CREATE TABLE schema_migrations (version varchar PRIMARY KEY); CREATE TABLE spatial_ref_sys (srtext text);
		CREATE TABLE flyway_schema_history (version text, script text, installed_by text);
		CREATE TABLE "SequelizeMeta" (name text); CREATE TABLE migrations (name text, destination text);
		INSERT INTO t SELECT 4917012345678, '1984-02-29', '08:00:2b:01:02:03', '(52.520008,-13.404954)',
			'((52.520008,1),(2,3),(4,5))', 52.520008, a, ARRAY[a, NULL],
			'<?xml version="1.0" standalone="yes"?><!DOCTYPE p [<!ENTITY e "Planted">]><p xmlns:n="urn:x" n:who=''Planted > &amp;''>
			<!-- Planted --><?pi Planted?>Planted &lt; &#80;&e;<![CDATA[<Planted>]]><br/></p>', '!Planted:*A & (b | ''Planted''''s'')'
		FROM (SELECT ('Planted "St", (1) \', 77, 4917012345678, ('(52.520008,1)', 'Planted, x'), '{Planted,"Planted b"}', NULL)::postal) v(a)`)
	plan, err := Make(schema, nil, Options{Mode: Strict})
	if err != nil {
		t.Fatal(err, sqlerr.From(err).Detail)
	}

	var kept []string
	for _, table := range plan.Tables {
		kept = append(kept, table.Open...)
		for _, c := range table.Columns {
			if c.Using == "keep" {
				kept = append(kept, table.Relation[len("public."):]+"."+c.Name)
			}
		}
	}

	want := "SequelizeMeta.name flyway_schema_history.script flyway_schema_history.version schema_migrations.version " +
		"spatial_ref_sys.srtext capacity phone_id phone_verified_at range tax_id id"
	if got := strings.Join(kept, " "); got != want {
		t.Errorf("not masked: %s\nwant %s", got, want)
	}
	var stored Plan
	if text, err := plan.JSON(); err != nil || json.Unmarshal(text, &stored) != nil {
		t.Fatal(err)
	}

	m, err := New(stored, key)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range plan.Tables[slices.IndexFunc(plan.Tables, func(t Table) bool { return t.Relation == "public.t" })].Columns {
		original := s.Query(t, "postgres", "SELECT "+quote.IdentIfNeeded(c.Name)+" FROM t")[0][0]
		masked := string(m.tables["public.t"][c.Name].mask(m.worker(), nil, []byte(original)))
		s.Exec(t, "postgres", "UPDATE t SET "+quote.IdentIfNeeded(c.Name)+" = $v$"+masked+"$v$")
		for _, planted := range []string{original, "Planted", "4917012345678", "52.520008", "&#80;"} {
			if strings.Contains(masked, planted) {
				t.Errorf("%s still has %s: %s", c.Name, planted, masked)
			}
		}
	}

	got := s.Query(t, "postgres", `SELECT (address).floor, (address).note IS NULL, length((address).street), address::text = earlier[1]::text,
		cardinality((address).tags), xpath_exists('/p/br', doc), numnode(query) FROM t`)[0]
	if want := "77 t 19 t 2 t 6"; strings.Join(got, " ") != want {
		t.Errorf("the structure of masked values: %v, want %s", got, want)
	}
}

func TestExceptKeepsOnlyTheListedValues(t *testing.T) {
	t.Parallel()
	c := Column{Type: "text", Using: "except 'a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'admin'"}
	if err := c.compile(); err != nil {
		t.Fatal(err)
	}
	p, seen := newPermuter(key), map[string]bool{}
	for _, v := range append(strings.Split("abcdefghijklmnopqrstuvwxyz", ""), "admin", "annsmith") {
		masked := string(c.mask(p, nil, []byte(v)))
		if seen[masked] || slices.Contains(c.arguments, v) && masked != v || masked == "annsmith" {
			t.Errorf("%s becomes %s, want a distinct value that is unchanged if listed", v, masked)
		}
		seen[masked] = true
	}
}

// tableStore has the values of columns, by the OIDs of their tables.
type tableStore map[uint32]map[string][]any

func (s tableStore) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	store := memoryStore{times: 1}
	for name, values := range s[oid] {
		c := result.Column{}
		for _, v := range values {
			if text, ok := v.(string); ok {
				c.Bytes = append(c.Bytes, []byte(text))
			} else {
				c.Kind, c.Ints = result.Int, append(c.Ints, v.(int64))
			}
		}
		store.fields = append(store.fields, result.Field{Name: name})
		store.batch = result.Batch{Len: len(values), Columns: append(store.batch.Columns, c)}
	}
	return store.Rows(ctx, oid, asOf)
}

func TestProposalKeepsCodesAndMasksPersonalData(t *testing.T) {
	t.Parallel()
	schema := schemaOf(t, pgtest.Start(t), `CREATE TABLE users (type text, timezone text, status text, start text DEFAULT 'unread',
		mail_notification text, mail text, role text, token varchar(8) UNIQUE, hotline bigint, bytes bigint, home point,
		url text CHECK (url LIKE 'http%'), phone text CHECK (phone LIKE '+49%'), ssn text NOT NULL CHECK (ssn LIKE '1%'),
		filter jsonpath, language text, login text UNIQUE)`)
	users := schema.Relations[0].OID
	store := tableStore{users: {"type": {"User", "Group"}, "timezone": {"UTC", "Europe/Berlin"}, "status": {"on holiday", "ill"},
		"start": {"unread", "unread"}, "mail_notification": {"all", "none"}, "mail": {"a@b.org", "c@d.org"},
		"role": {"admin", "a@b.org"}, "token": {"a", "b"}, "hotline": {int64(491701234567), int64(4155550123)},
		"bytes": {int64(491701234567), int64(4155550123)}, "home": {"(1,2)", "(3,4)"}, "url": {"http://a", "http://b"},
		"phone": {"+49 1", "+49 2"}, "ssn": {"1", "12"}, "language": {"en", "de"}, "login": {"admin", "ann"}}}
	rules := rulesOf(t, "users.language USING null")
	found, err := Propose(t.Context(), schema, rules, store, []change.Relation{{OID: users, Schema: "public", Name: "users"}})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, p := range found {
		rules = append(rules, p.Rule)
		if p.Undecided {
			p.Method = "undecided"
		}
		got = append(got, p.Column+":"+string(p.Method))
	}

	want := "filter:null home: hotline: login:except mail:email mail_notification:keep phone:null role:email ssn:undecided start:keep " +
		"timezone:keep type:keep url:keep"
	if strings.Join(got, " ") != want {
		t.Errorf("proposed: %s\nwant      %s", strings.Join(got, " "), want)
	}
	if _, err := Make(schema, rules, Options{Mode: Strict}); err != nil {
		t.Errorf("%v: %s", err, sqlerr.From(err).Detail)
	}
}
