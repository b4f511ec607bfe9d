package inventory

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

const schemaSQL = `CREATE ROLE web;
	CREATE TYPE state AS ENUM ('new', 'paid');
	CREATE TABLE customers (id serial PRIMARY KEY, email text UNIQUE);
	CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers, total numeric(8, 2) CHECK (total > 0), state state);
	CREATE INDEX orders_large ON orders (customer) WHERE total > 100;
	CREATE VIEW totals WITH (security_barrier) AS SELECT total FROM orders;
	CREATE FUNCTION remember() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
	CREATE TRIGGER remember AFTER UPDATE ON orders FOR EACH ROW WHEN (NEW.total > 1) EXECUTE FUNCTION remember();
	CREATE POLICY own ON orders TO web USING (customer = 1);
	CREATE TABLE events (at date) PARTITION BY RANGE (at);
	CREATE TABLE events_old PARTITION OF events FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
	CREATE PUBLICATION warehouse FOR TABLE customers;
	CREATE PUBLICATION warehouse_inserts WITH (publish = 'insert, truncate');
	CREATE PUBLICATION custom; COMMENT ON PUBLICATION custom IS 'read by foreshadow';
	CREATE PUBLICATION foreshadow_inserts FOR TABLE customers WITH (publish = 'insert')`

var comparisons = []struct {
	migration string
	want      []string
}{
	{"SELECT 1", nil},
	{"INSERT INTO orders VALUES (1); ANALYZE; CLUSTER orders USING orders_pkey; ALTER TABLE orders SET WITHOUT CLUSTER", nil},
	{"CREATE TEMPORARY TABLE scratch (id int PRIMARY KEY, note text)", nil},
	{"GRANT SELECT ON orders TO web; REVOKE SELECT ON orders FROM web", nil},
	{"ALTER TABLE orders ADD note text", []string{"creates column public.orders.note"}},
	{"ALTER TABLE orders RENAME total TO amount", []string{"renames column public.orders.total"}},
	{"ALTER TABLE orders RENAME TO purchases", []string{"renames table public.orders"}},
	{"ALTER TABLE customers RENAME TO people; CREATE VIEW customers AS SELECT id FROM people", []string{"renames table public.customers",
		"creates column public.customers.id", "creates view public.customers", "creates view public.customers"}},
	{"COMMENT ON COLUMN orders.total IS 'net'", []string{"changes description of column public.orders.total"}},
	{"ALTER TYPE state ADD VALUE 'open' BEFORE 'paid'", []string{"changes the values of type public.state"}},
	{"CREATE OR REPLACE VIEW totals AS SELECT total FROM orders", []string{"changes the options of view public.totals"}},
	{"CREATE OR REPLACE VIEW totals WITH (security_barrier) AS SELECT total FROM orders WHERE id > 1",
		[]string{"changes the definition of view public.totals"}},
	{"DROP FUNCTION remember CASCADE", []string{"drops function public.remember()", "drops trigger remember on public.orders"}},
	{"ALTER FUNCTION remember PARALLEL SAFE", []string{"changes proparallel of function public.remember()"}},
	{"ALTER SEQUENCE customers_id_seq CYCLE OWNED BY NONE", []string{"changes owned by and seqcycle of sequence public.customers_id_seq"}},
	{"SELECT setval('customers_id_seq', 5)", []string{"changes last value of sequence public.customers_id_seq"}},
	{"ALTER POLICY own ON orders TO PUBLIC", []string{"changes the definition of policy own on public.orders"}},
	{"ALTER ROLE web SET work_mem = '1MB'", []string{"changes the settings of role web"}},
	{"ALTER PUBLICATION foreshadow_inserts SET TABLE orders", nil},
	{"ALTER PUBLICATION custom SET TABLE orders", nil},
	{"ALTER PUBLICATION warehouse DROP TABLE customers",
		[]string{"drops publication relation public.customers in publication warehouse", "changes publications of table public.customers"}},
	{"ALTER TABLE customers REPLICA IDENTITY NOTHING", []string{"changes missing replica identity and the replica identity of table public.customers"}},
	{"SELECT lo_create(0)", []string{"changes large objects of database postgres"}},
	{"ALTER TABLE events DETACH PARTITION events_old", []string{
		"changes attinhcount and attislocal of column public.events_old.at",
		"changes inhdetachpending 1 and inhparent 1 and relispartition and relpartbound of table public.events_old"}},
	{"DROP INDEX orders_large; CREATE INDEX orders_large ON orders (customer) WHERE total > 100",
		[]string{"drops index public.orders_large and creates it again"}},
	{"CREATE INDEX large ON orders (customer) WHERE total > 100; DROP INDEX orders_large", []string{"renames index public.orders_large"}},
	{"ALTER TABLE orders RENAME customer TO previous; ALTER TABLE orders ADD customer int", []string{
		"drops column public.orders.customer and creates it again",
		"changes the definition of index public.orders_large",
		"changes the definition of policy own on public.orders",
		"changes the definition of constraint orders_customer_fkey on public.orders",
		"creates column public.orders.previous"}},
}

//suite:core newest
func TestCompareShowsEachChangeOnce(t *testing.T) {
	t.Parallel()
	conn := pgtest.Start(t, "wal_level=logical").Conn(t, "postgres")
	execute := func(sql string) {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	read := func() *Inventory {
		inventory, err := Read(t.Context(), conn)
		if err != nil {
			t.Fatal(err)
		}
		return inventory
	}
	execute(schemaSQL)

	for _, c := range comparisons {
		before := read()
		execute("BEGIN; SET search_path = public;" + c.migration)
		var got []string
		for _, change := range Compare(before, read()) {
			got = append(got, change.String())
		}
		execute("ROLLBACK")
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", c.migration, got, c.want)
		}
	}
}

func TestReplacedTableLosesThePartsThatFollowTheOldOne(t *testing.T) {
	t.Parallel()
	conn := pgtest.Start(t, "wal_level=logical").Conn(t, "postgres")
	var readings []*Inventory
	for _, sql := range []string{schemaSQL, `SET search_path = public; CREATE TABLE copied (LIKE orders INCLUDING ALL);
		ALTER TABLE orders RENAME TO archived; ALTER TABLE copied RENAME TO orders`} {
		if _, err := conn.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
		inventory, err := Read(t.Context(), conn)
		if err != nil {
			t.Fatal(err)
		}
		readings = append(readings, inventory)
	}

	got := fmt.Sprint(Compare(readings[0], readings[1]))
	for _, want := range []string{"drops trigger remember on public.orders", "drops policy own on public.orders",
		"drops constraint orders_customer_fkey on public.orders", "renames index public.orders_large",
		"changes the definition of view public.totals"} {
		if !strings.Contains(got, want) {
			t.Errorf("changes = %s, want %q among them", got, want)
		}
	}
}
