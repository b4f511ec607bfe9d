package orchestrator_test

import (
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/postgres/pgtest"

	"github.com/jackc/pgx/v5/pgconn"
)

// sampleSQL has every kind of reference: to a parent, to a small table, to the table itself, in a cycle, to a partition.
const sampleSQL = `
CREATE TABLE regions (id serial PRIMARY KEY, name text UNIQUE); INSERT INTO regions (name) SELECT 'region ' || i FROM generate_series(1, 50) i;
CREATE TABLE users (id serial PRIMARY KEY, region integer NOT NULL REFERENCES regions, invited_by integer REFERENCES users, last_order bigint, created_at timestamptz NOT NULL);
INSERT INTO users SELECT i, 1 + i % 50, CASE WHEN i > 10 THEN i / 10 END, NULL, timestamptz '2026-01-01' + i * interval '1 hour' FROM generate_series(1, 6000) i;
CREATE TABLE products (id uuid PRIMARY KEY, name text); INSERT INTO products SELECT md5(i::text)::uuid, 'p' || i FROM generate_series(1, 2000) i;
CREATE TABLE orders (id bigserial PRIMARY KEY, "user id" integer REFERENCES users, created_at timestamptz NOT NULL);
INSERT INTO orders SELECT i, CASE WHEN i % 10 > 0 THEN 1 + i % 3000 END, timestamptz '2026-01-01' + i * interval '20 minutes' FROM generate_series(1, 12000) i;
ALTER TABLE users ADD FOREIGN KEY (last_order) REFERENCES orders; UPDATE users SET last_order = 2999 + id WHERE id < 3000;
CREATE TABLE items ("order" bigint REFERENCES orders, line integer, product uuid NOT NULL REFERENCES products, PRIMARY KEY ("order", line));
INSERT INTO items SELECT i, l, md5((1 + (i * l) % 2000)::text)::uuid FROM generate_series(1, 12000) i, generate_series(1, 2) l;
CREATE TABLE notes ("order" bigint, line integer, note text, about uuid REFERENCES products, FOREIGN KEY ("order", line) REFERENCES items);
INSERT INTO notes SELECT "order", line, 'note', md5((1 + "order" % 800 / 2)::text)::uuid FROM items WHERE "order" % 2 = 0;
CREATE TABLE events (id bigint, at timestamptz NOT NULL, PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM ('2026-01-01') TO ('2026-06-01'); CREATE TABLE events_2 PARTITION OF events FOR VALUES FROM ('2026-06-01') TO ('2028-01-01');
INSERT INTO events SELECT i, timestamptz '2026-01-01' + i * interval '1 hour' FROM generate_series(1, 7000) i;
CREATE TABLE clicks (url text); INSERT INTO clicks SELECT 'url ' || i FROM generate_series(1, 5000) i;
CREATE INDEX ON orders ("user id"); GRANT CREATE ON SCHEMA public TO PUBLIC;`

// changeLongTable checks that a table with an extended file supports writes, and that VACUUM truncates it.
func changeLongTable(t *testing.T, conn *pgconn.PgConn) {
	query(t, conn, "INSERT INTO clicks SELECT 'new' FROM generate_series(1, 50000); DELETE FROM clicks WHERE url = 'new' AND ctid < '(50,0)'")
	kept := query(t, conn, "SELECT count(*) FROM clicks WHERE url = 'new'")
	query(t, conn, "CREATE INDEX ON users (created_at)")
	if got := query(t, conn, "SELECT reltuples > 11000 FROM pg_class WHERE relname = 'users'"); got[0] != "t" && pgtest.Major(t) >= 18 {
		t.Error("CREATE INDEX reset reltuples to the sample's size, want the projected size")
	}
	query(t, conn, "VACUUM")
	query(t, conn, "ANALYZE")
	got := query(t, conn, "SELECT count(*), (SELECT reltuples < 3700 AND relpages < 60 FROM pg_class WHERE relname = 'orders') FROM clicks WHERE url = 'new'")
	if want := kept[0] + "|t"; got[0] != want || kept[0] == "0" {
		t.Errorf("after VACUUM there is %v, want %s", got, want)
	}
}

func TestSampleKeepsConstraintsSharesAndRelatedRows(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, sampleSQL)
	p.growth = map[string]float64{"public.regions": 60, "public.users": 12000, "public.orders": 36000,
		"public.items": 72000, "public.clicks": 5000, "public.events": 3500}
	o := newOrchestrator(t, p, nil)
	c, err := o.Planner.Plan(within(t), plan.Request{Name: "sample", Source: "shop", Horizon: 90 * day,
		Params: map[string]string{"fidelity": "sample"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := o.Create(within(t), c, "hash", 1); err != nil {
		t.Fatal(err)
	}

	conn := enter(t, o, "sample", "postgres")
	for what, sql := range map[string]string{
		"constraints":                   "SELECT bool_and(convalidated) AND count(*) = 17 FROM pg_constraint WHERE contype IN ('p', 'u', 'f') AND connamespace = 'public'::regnamespace",
		"a small table is whole":        "SELECT count(*) = 60 FROM regions",
		"tables have their share":       "SELECT (SELECT count(*) BETWEEN 150 AND 400 FROM clicks) AND (SELECT count(*) BETWEEN 100 AND 260 FROM events)",
		"trees have their share":        "SELECT count(*) BETWEEN 500 AND 700 FROM users",
		"growth is the projection's":    "SELECT count(*) BETWEEN 1200 AND 2400 FROM orders",
		"orders have all items or none": `SELECT bool_and(n IN (0, 2)) AND avg((n = 2)::int) > 0.6 FROM (SELECT count(i) AS n FROM orders o LEFT JOIN items i ON i."order" = o.id WHERE o.created_at < '2026-11-22' GROUP BY o.id) s`,
		"orders without a user":         `SELECT count(*) > 0 FROM orders WHERE "user id" IS NULL`,
		"the planner's parents": `SELECT bool_and(d BETWEEN low AND high) AND count(*) = 3, json_object_agg(name, d) FROM pg_stats JOIN pg_class ON relname = tablename
			JOIN (VALUES ('about', 300, 500), ('region', 55, 60), ('user id', 4000, 6000)) v(name, low, high) ON attname = name,
			LATERAL (SELECT CASE WHEN n_distinct < 0 THEN -n_distinct * reltuples ELSE n_distinct END AS d) l`,
		"statistics":          "SELECT bool_and(reltuples > 0) FROM pg_class WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace",
		"the planner's sizes": "SELECT bool_and(pg_relation_size(oid) = 8192 * relpages) AND sum(reltuples) FILTER (WHERE relname = 'orders') BETWEEN 35900 AND 36100 AND sum(relpages) FILTER (WHERE relname = 'orders') BETWEEN 180 AND 300 FROM pg_class WHERE relkind IN ('r', 'i') AND relnamespace = 'public'::regnamespace",
	} {
		if got := query(t, conn, sql); !strings.HasPrefix(got[0], "t") {
			t.Errorf("%s: %v, want t", what, got)
		}
	}

	changeLongTable(t, conn)
	for _, r := range o.Registry.Reports() {
		if r.CheckName == "rows" || r.CheckName == "note" {
			t.Log(r.Relation, r.SourceRows, r.ProjectedRows, r.ActualRows, r.Result)
			if r.CheckName == "rows" && !strings.HasPrefix(r.Result, "exact") {
				t.Errorf("%s: %s, want exact rows", r.Relation, r.Result)
			}
		}
	}
}
