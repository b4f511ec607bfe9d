package masking_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator"
	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/result"

	"github.com/jackc/pgx/v5/pgconn"
)

// planted are values that must not be found anywhere below an instance.
var planted = []string{"Quillfeather", "quillfeather", "plantedmail", "5550199", "SecretStreet", "secret-in-json",
	"planted-in-array",
	"planted-comment", "planted-default", "planted-view", "planted-body", "planted-domain", "planted-check",
	"planted-argument", "planted-policy", "planted-parameter", "planted-insert", "planted-remark", "planted-limited"}

const sourceSQL = `
CREATE DOMAIN mail AS varchar(80) DEFAULT 'planted-domain@example.org';
CREATE TABLE customers (id int PRIMARY KEY, login text UNIQUE NOT NULL, email mail
  CHECK (email ~ '^[^@ ]+@[a-z0-9.]+$'), phone varchar(40) DEFAULT 'planted-limited',
	name text DEFAULT 'planted-default', street text, data jsonb, tags text[], state text CHECK (state IN ('new',
	  'old')) DEFAULT 'new',
	domain text GENERATED ALWAYS AS (split_part(email, '@', 2)) STORED, words tsvector,
	boss boolean GENERATED ALWAYS AS (email = 'quillfeather5@plantedmail5.org') STORED);
CREATE UNIQUE INDEX ON customers (lower(email));
CREATE INDEX ON customers ((data->>'n'));
CREATE INDEX ON customers ((data->'who'));
CREATE TABLE orders (id int PRIMARY KEY, login text NOT NULL REFERENCES customers (login), ship_to text,
  at timestamptz NOT NULL DEFAULT '2026-01-01 00:00+00');
ALTER TABLE customers ADD CHECK (name <> 'planted-check') NOT VALID;
ALTER TABLE customers ENABLE ROW LEVEL SECURITY;
CREATE POLICY everyone ON customers USING (true) WITH CHECK (login <> 'planted-policy');
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ -- as planted-remark wants it
	BEGIN INSERT INTO customers (id, login) VALUES (0, 'planted-insert'); RETURN NEW; END $$;
CREATE TRIGGER note BEFORE UPDATE OF id ON customers FOR EACH ROW WHEN (new.id = 0)
	EXECUTE FUNCTION note('login', 'planted-argument');
CREATE FUNCTION find(p_login text DEFAULT 'planted-parameter') RETURNS int LANGUAGE sql AS
	'SELECT id FROM customers WHERE login = p_login';
COMMENT ON COLUMN customers.email IS 'ask planted-comment';
CREATE VIEW boss AS SELECT id, state FROM customers WHERE street = 'planted-view' AND state = 'new';
CREATE VIEW noted AS SELECT id, street AS road FROM customers WHERE data->>'note' = 'secret-in-json'
	AND 'planted-in-array' = ANY (tags);
CREATE VIEW road AS SELECT id, id * 12345 AS n FROM noted WHERE road = 'planted-view';
CREATE FUNCTION is_boss(text) RETURNS boolean LANGUAGE sql AS $$
	SELECT EXISTS (SELECT FROM customers WHERE login = 'planted-body') $$;
INSERT INTO customers (id, login, email, phone, name, street, data, tags, state, words) SELECT i,
  'quillfeather' || i, 'quillfeather' || i || '@plantedmail' || i % 7 || '.org', '+49 170 5550199' || i,
	'Zacharias Quillfeather' || i, CASE i WHEN 5 THEN 'planted-view' ELSE i || ' SecretStreet' END,
	  jsonb_build_object('email', 'quillfeather' || i || '@plantedmail' || i % 7 || '.org', 'n', '5550199' || i % 9,
	    'note', 'secret-in-json',
	'who', jsonb_build_object('name', 'Quillfeather' || i % 9)),
	ARRAY['planted-in-array', 'x' || i], CASE WHEN i % 3 = 0 THEN 'old' ELSE 'new' END, to_tsvector('simple',
	  'Zacharias Quillfeather' || i % 9) FROM generate_series(1, 300) i;
INSERT INTO orders SELECT i, 'quillfeather' || i % 300 + 1,
  'quillfeather' || i % 300 + 1 || '@plantedmail' || (i % 300 + 1) % 7 || '.org',
    '2026-01-01 00:00+00'::timestamptz + i * interval '1 hour' FROM generate_series(1, 900) i;
`

// equal are queries that must answer the same about the source and about its masked copy.
var equal = []string{
	"SELECT count(*), count(DISTINCT login), count(DISTINCT email), count(DISTINCT domain), sum(length(email)), " +
		"sum(octet_length(name)) FROM customers",
	"SELECT count(*), count(DISTINCT c.id), sum(c.id) FROM orders o JOIN customers c USING (login)",
	"SELECT count(*), sum(c.id) FROM orders o JOIN customers c ON o.ship_to = c.email",
	"SELECT count(*) FROM customers WHERE data->>'email' = email AND name LIKE '% %' AND phone LIKE '+__ ___ %'",
	"SELECT state, count(*) FROM customers GROUP BY 1 ORDER BY 1",
	"SELECT id FROM boss",
	"SELECT id FROM customers WHERE boss",
	"SELECT n, (SELECT count(*) FROM noted) FROM road",
	"SELECT count(*) FROM customers WHERE cardinality(tags) = 2 AND domain = split_part(email, '@', 2)",
}

// source stands in for the shadow and the mirror: it reads a real server.
type source struct {
	plan.Predictor // the methods that a full instance does not need are nil
	plan.Store
	*pgtest.Server
	t      *testing.T
	dir    string
	masker *masking.Masker
}

// plan makes a strict masker.
func (s *source) plan(ctx context.Context, rules ...masking.Rule) (*masking.Masker, error) {
	schema, err := masking.ReadSchema(ctx, func(_ context.Context, sql string) (out []string, err error) {
		for _, r := range s.Query(s.t, "shop", sql) {
			out = append(out, r[0])
		}
		return out, nil
	})
	if err != nil {
		return nil, err
	}
	plan, err := masking.Make(schema, rules, masking.Options{Mode: masking.Strict})
	if err != nil {
		return nil, err
	}
	return masking.New(plan, masking.NewKey())
}

func (s *source) PredictedState(context.Context, time.Time) (forecast.PredictedState, error) {
	rows := forecast.Quantiles{P10: 1200, P50: 1200, P90: 1200}
	return forecast.PredictedState{ProjectedDataVolume: []forecast.TableVolume{{Relation: "public.orders", Rows: rows,
		RowsNow: 900}}}, nil
}

func (s *source) Complete(context.Context) error                       { return nil }
func (s *source) Pin(context.Context, string, history.LSN) error       { return nil }
func (s *source) Unpin(context.Context, string) error                  { return nil }
func (s *source) ChangedSince(history.LSN) (altered, dropped []string) { return nil, nil }
func (s *source) Properties(string) restore.Database                   { return restore.Database{} }

func (s *source) Series(context.Context, forecast.SeriesFilter) ([]forecast.Series, error) {
	return nil, nil
}

func (s *source) Position(context.Context) (history.LSN, time.Time, error) {
	return 0x1000, time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), nil
}

func (s *source) Relations(context.Context, history.LSN) ([]change.Relation, error) {
	var out []change.Relation
	for _, r := range s.Query(s.t, "shop", "SELECT oid, relname FROM pg_class WHERE relkind = 'r' AND relnamespace = "+
		"'public'::regnamespace") {
		oid, _ := strconv.ParseUint(r[0], 10, 32)
		out = append(out, change.Relation{OID: uint32(oid), Schema: "public", Name: r[1]})
	}
	return out, nil
}

// SchemaDump dumps the schema and masks what it says. All is the superuser's.
func (s *source) SchemaDump(ctx context.Context, _ string) (roles, pre, post string, err error) {
	err = os.WriteFile(filepath.Join(s.dir, "roles"), []byte("CREATE ROLE postgres;\n"), 0o600)
	for _, section := range []string{"pre-data", "post-data"} {
		dump, failed := s.Command(ctx, "pg_dump", "--section="+section, "shop").Output()
		if err = errors.Join(err, failed); err != nil {
			return "", "", "", err
		}
		entries := restore.Entries(string(dump))
		for i := range entries {
			entries[i].SQL = s.masker.Definition(entries[i].SQL)
		}
		if err := os.WriteFile(filepath.Join(s.dir, section), []byte(restore.Text(entries)), 0o600); err != nil {
			return "", "", "", err
		}
	}
	return filepath.Join(s.dir, "roles"), filepath.Join(s.dir, "pre-data"), filepath.Join(s.dir, "post-data"), nil
}

// Rows gives a table as texts in one batch.
func (s *source) Rows(ctx context.Context, oid uint32, _ history.LSN) (result.Rows, error) {
	conn := s.Conn(s.t, "shop").PgConn()
	name := s.Query(s.t, "shop", fmt.Sprintf("SELECT %d::regclass", oid))[0][0]
	read := conn.ExecParams(ctx, "SELECT * FROM "+name, nil, nil, nil, nil).Read()
	out := &textRows{}
	for _, f := range read.FieldDescriptions {
		out.fields = append(out.fields, result.Field{Name: f.Name, TypeOID: f.DataTypeOID, TypMod: f.TypeModifier,
			TypeSize: f.DataTypeSize})
	}
	out.batch = &result.Batch{Len: len(read.Rows), Columns: make([]result.Column, len(out.fields))}
	for _, row := range read.Rows {
		for i, v := range row {
			c := &out.batch.Columns[i]
			c.Nulls, c.Bytes = append(c.Nulls, v == nil), append(c.Bytes, v)
		}
	}
	return out, read.Err
}

type textRows struct {
	fields []result.Field
	batch  *result.Batch
}

func (r *textRows) Fields() []result.Field { return r.fields }
func (r *textRows) Tag() string            { return "" }
func (r *textRows) Close() error           { return nil }
func (r *textRows) Next(context.Context) (*result.Batch, error) {
	b := r.batch
	r.batch = nil
	if b == nil {
		return nil, io.EOF
	}
	return b, nil
}

// store is the source with its rows masked.
type store struct {
	*source
	masked masking.Store
}

func (s store) Rows(ctx context.Context, oid uint32, asOf history.LSN) (result.Rows, error) {
	return s.masked.Rows(ctx, oid, asOf)
}

func TestMaskedInstanceKeepsJoinsAndStoresNoOriginal(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()

	s := &source{Server: pgtest.Start(t), t: t, dir: pgtest.Dir(t)}
	s.CreateDatabase(t, "shop")
	s.Exec(t, "shop", sourceSQL)
	var err error
	if s.masker, err = s.plan(ctx); err != nil {
		t.Fatal(err)
	}

	relations, _ := s.Relations(ctx, 0)
	dir := filepath.Join(pgtest.Dir(t), "instances")
	o, err := orchestrator.New(orchestrator.Options{Dir: dir, Schema: s, Reserved: func() []string { return nil },
		Source: func(string) (plan.Source, error) {
			return plan.Source{Predictor: s, Store: store{s, s.masker.Store(s, relations)}}, nil
		}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = o.Close() })

	c, err := o.Planner.Plan(ctx, plan.Request{Name: "masked", Source: "shop", Horizon: 30 * 24 * time.Hour,
		Now: time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)})
	if err != nil {
		t.Fatal(err)
	}
	if err := o.Create(ctx, c, "hash", 1); err != nil {
		t.Fatal(err)
	}

	compare(ctx, t, s, o)
	if found := search(t, dir); len(found) > 0 {
		t.Errorf("original values are in the instance: %v", found)
	}
	if found := search(t, s.Dir()); len(found) != len(planted) {
		t.Errorf("not all values are found even in the source: %v", found)
	}
}

func TestMaskedStatisticsContainNoOriginal(t *testing.T) {
	t.Parallel()
	s := &source{Server: pgtest.Start(t), t: t}
	s.CreateDatabase(t, "shop")
	s.Exec(t, "shop", sourceSQL)
	s.Exec(t, "shop", "ANALYZE")
	rule, err := masking.ParseRule("MASK COLUMN customers.data USING paths 'who.name', 'email', 'n', 'note'")
	if err != nil {
		t.Fatal(err)
	}

	m, err := s.plan(t.Context(), rule)
	if err != nil {
		t.Fatal(err)
	}

	conn := s.Conn(t, "shop")
	for masked, mask := range map[bool]planonly.Mask{false: nil, true: m.Mask} {
		known, err := planonly.Read(t.Context(), conn)
		if err == nil {
			err = known.Mask(t.Context(), conn, mask)
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(known)
		if err != nil {
			t.Fatal(err)
		}
		for _, word := range []string{"Quillfeather", "quillfeather", "plantedmail", "5550199", "SecretStreet",
			"planted-in-array"} {
			if found := bytes.Contains(text, []byte(word)); found == masked {
				t.Errorf("masked %v: %s is in the statistics: %v, want %v", masked, word, found, !masked)
			}
		}
	}
}

// compare asks both servers the same. The instance has grown orders.
func compare(ctx context.Context, t *testing.T, s *source, o *orchestrator.Orchestrator) {
	t.Helper()
	dialled, err := o.Dial(ctx, "masked", "foreshadow_approver", map[string]string{"user": "x"})
	if err != nil {
		t.Fatal(err)
	}

	cfg, _ := pgconn.ParseConfig("host=/nowhere user=x sslmode=disable")
	conn, err := pgconn.Construct(&pgconn.HijackedConn{Conn: dialled.Conn, TxStatus: 'I', Config: cfg,
		ParameterStatuses: map[string]string{"standard_conforming_strings": "on", "client_encoding": "UTF8"}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)

	show := func(rows [][][]byte) string {
		var b strings.Builder
		for _, row := range rows {
			b.Write(bytes.Join(row, []byte("|")))
			b.WriteByte('\n')
		}
		return b.String()
	}

	for _, sql := range equal {
		was := s.Conn(t, "shop").PgConn().ExecParams(ctx, sql, nil, nil, nil, nil).Read()
		is := conn.ExecParams(ctx, strings.ReplaceAll(sql, "orders o", "(SELECT * FROM orders WHERE id <= 900) o"), nil, nil,
			nil, nil).Read()
		if was.Err != nil || is.Err != nil || show(was.Rows) != show(is.Rows) {
			t.Errorf("%s: the source returns\n%s%v, but the masked instance\n%s%v",
				sql, show(was.Rows), was.Err, show(is.Rows), is.Err)
		}
	}

	grown := conn.ExecParams(ctx, "SELECT count(*) FROM orders JOIN customers USING (login)", nil, nil, nil, nil).Read()
	if grown.Err != nil || show(grown.Rows) != "1200\n" {
		t.Errorf("joined orders after growth = %s, %v; want 1200", show(grown.Rows), grown.Err)
	}
}

// search names a file below a folder for each planted value that is in one.
func search(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		for _, word := range planted {
			if found[word] == "" && bytes.Contains(content, []byte(word)) {
				found[word] = path
			}
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return found
}
