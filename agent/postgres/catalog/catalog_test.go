package catalog_test

import (
	"testing"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

const schema = `
CREATE DOMAIN code AS varchar(8) NOT NULL CONSTRAINT filled CHECK (VALUE <> '');
CREATE TYPE mood AS ENUM ('good');
CREATE TABLE "A" (id int PRIMARY KEY, gone int, name code, moods mood[], twice int GENERATED ALWAYS AS (id * 2) STORED);
ALTER TABLE "A" DROP gone;
CREATE UNIQUE INDEX by_name ON "A" (lower(name), id) WITH (fillfactor = 50) WHERE id > 0;
CREATE TABLE b (a int REFERENCES "A" MATCH FULL) PARTITION BY RANGE (a);
CREATE TABLE b1 PARTITION OF b FOR VALUES FROM (1) TO (9);
CREATE POLICY p ON "A" USING (twice > 0);
CREATE VIEW v AS SELECT id FROM "A"`

func TestTablesDescribeColumnsIndexesAndConstraints(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", schema)
	conn := server.Conn(t, "postgres")
	got, err := catalog.Tables(t.Context(), catalog.On(conn))
	if err != nil || len(got) != 3 {
		t.Fatalf("got %d tables, error %v; want 3", len(got), err)
	}
	integer := func(name string, number int16) catalog.Column {
		return catalog.Column{Name: name, Number: number, Type: "integer", Category: "N", BaseSchema: "pg_catalog",
			BaseName: "int4", BaseMod: -1}
	}
	id, twice := integer("id", 1), integer("twice", 5)
	id.NotNull, twice.Generated, twice.Expression = true, true, "(id * 2)"
	id.InView, twice.InPolicy = true, true
	a, b := got[0].OID, got[1].OID
	want := []catalog.Table{{OID: a, Root: a, Schema: "public", Name: "A", Kind: "r",
		Columns: []catalog.Column{id,
			{Name: "name", Number: 3, Type: "code", Category: "S", BaseSchema: "pg_catalog", BaseName: "varchar",
				BaseMod: 12, Domains: []string{"public.code"}, NotNull: true},
			{Name: "moods", Number: 4, Type: "mood[]", Category: "A", BaseSchema: "public", BaseName: "_mood",
				BaseMod: -1, Enum: true},
			twice},
		Indexes: []catalog.Index{
			{Name: "A_pkey", Method: "btree", Constraint: "A_pkey", Unique: true, Primary: true, Valid: true,
				Terms:      []string{"id"},
				KeyColumns: []string{"id"}, Columns: []string{"id"}},
			{Name: "by_name", Method: "btree", Unique: true, Valid: true, Predicate: "(id > 0)",
				Options: []string{"fillfactor=50"},
				Terms:   []string{"lower((name)::text)", "id"}, KeyColumns: []string{"", "id"}, Columns: []string{"id", "name"}}},
		Checks: []catalog.Check{{Name: "filled", DomainColumn: "name", Expression: "((VALUE)::text <> ''::text)", Valid: true}},
	}, {OID: b, Root: b, Schema: "public", Name: "b", Kind: "p", PartitionKey: "RANGE (a)",
		Columns: []catalog.Column{integer("a", 1)},
		ForeignKeys: []catalog.ForeignKey{{Name: "b_a_fkey", Parent: a, ParentName: "public.A", Columns: []string{"a"},
			ParentColumns: []string{"id"}, MatchFull: true}},
	}, {OID: got[2].OID, Root: b, Schema: "public", Name: "b1", Kind: "r", Parents: []string{"public.b"},
		Bound: "FOR VALUES FROM (1) TO (9)", Columns: []catalog.Column{integer("a", 1)}}}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(catalog.Column{}, "TypeOID", "BaseOID")); diff != "" {
		t.Errorf("tables (-want +got):\n%s", diff)
	}
	if !got[0].Indexed([]string{"id"}) || got[0].Indexed([]string{"name"}) {
		t.Errorf("Indexed is wrong for %+v, want true for id and false for name", got[0].Indexes)
	}

	var view uint32
	if err := conn.QueryRow(t.Context(), "SELECT 'v'::regclass::oid").Scan(&view); err != nil {
		t.Fatal(err)
	}
	got, err = catalog.Relations(t.Context(), catalog.On(conn), []uint32{view, 7})
	if err != nil || len(got) != 1 || got[0].Kind != "v" || len(got[0].Columns) != 1 {
		t.Errorf("the view is %+v, error %v; want one view with one column", got, err)
	}
}

func TestSequenceUsesAndComposites(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.Exec(t, "postgres", `CREATE TYPE pair AS (a int);
		CREATE TABLE "T" (id serial, "N" int2 GENERATED ALWAYS AS IDENTITY, owner text, pairs pair[]);
		CREATE SEQUENCE down INCREMENT -1 MINVALUE -9 OWNED BY "T".owner`)
	query := catalog.On(server.Conn(t, "postgres"))
	got, err := catalog.SequenceUses(t.Context(), query)
	want := []catalog.SequenceUse{
		{Sequence: `"T_N_seq"`, Column: `"N"`, TypeOID: 21, Default: true, Min: 1, Max: 1<<15 - 1, Increment: 1},
		{Sequence: `"T_id_seq"`, Column: "id", TypeOID: 23, Default: true, Min: 1, Max: 1<<31 - 1, Increment: 1},
		{Sequence: "down", Column: "owner", TypeOID: 25, Min: -9, Max: -1, Increment: -1}}
	for i := range want {
		want[i].Table = `public."T"`
	}

	byColumn := cmpopts.SortSlices(func(a, b catalog.SequenceUse) bool { return a.Column < b.Column })
	if diff := cmp.Diff(want, got, byColumn); err != nil || diff != "" {
		t.Errorf("error %v, sequences (-want +got):\n%s", err, diff)
	}
	all, err := catalog.TablesAndTypes(t.Context(), query)
	if err != nil || len(all) != 2 || all[0].Column("pairs").Composite != "pair" || all[1].Kind != "c" {
		t.Errorf("got %+v, error %v; want the table and its composite type", all, err)
	}
}
