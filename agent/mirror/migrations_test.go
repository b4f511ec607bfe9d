package mirror_test

import (
	"strings"
	"testing"

	"foreshadow/cluster/pace/pacetest"
)

// A migration which keeps tables locked does not wait for the mirror, and that other changes
// arrive meanwhile, above all revoked privileges, even on those tables. Their definitions stay as they were until then.
func TestChangesArriveWhileAMigrationHoldsLocks(t *testing.T) {
	t.Parallel()
	f := start(t, `CREATE TABLE stock (id serial PRIMARY KEY, sku text UNIQUE); CREATE INDEX ON stock (lower(sku));
	CREATE VIEW listed AS SELECT id FROM stock;
		CREATE TABLE moves (stock int REFERENCES stock); CREATE TABLE wages (a int);
		CREATE TABLE bins (a int, b int) PARTITION BY LIST (a); CREATE TABLE bin1 PARTITION OF bins FOR VALUES IN (1);
		CREATE TABLE guarded (a int); CREATE POLICY p ON guarded USING (a IN (SELECT a FROM bin1));
		CREATE ROLE clerk LOGIN; GRANT SELECT ON stock, wages, bins TO clerk; GRANT UPDATE (b) ON bins TO clerk`)
	const state = `SELECT to_regclass('later'), has_table_privilege('clerk', 'wages', 'SELECT'),
	has_table_privilege('clerk', 'bins', 'SELECT'), has_column_privilege('clerk', 'bins', 'b', 'UPDATE'),
	has_table_privilege('clerk', 'stock', 'SELECT'),
		(SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'listed'::regclass
		AND attnum > 0),
		(SELECT string_agg(attname, ' ' ORDER BY attnum) FROM pg_attribute WHERE attrelid = 'stock'::regclass AND attnum > 0),
		(SELECT count(*) FROM pg_index WHERE indrelid = 'stock'::regclass), (SELECT count(*) FROM pg_constraint
		WHERE contype = 'f'), pg_get_serial_sequence('stock', 'id')`
	is := func(want string) {
		t.Helper()
		var got string
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("got %s, want %s", got, want)
			}
		})
		pacetest.Eventually(t, "the schema is "+want, func() bool {
			s := f.session(t, "postgres")
			defer s.Close()
			got = strings.Join(must(t, s, state)[0], "|")
			return got == want
		})
	}

	migration := f.primary.Conn(t, "shop")
	do := func(sql string) {
		t.Helper()
		if _, err := migration.Exec(t.Context(), sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}

	do("BEGIN")
	do("DROP VIEW listed")
	do("ALTER TABLE stock ADD name text")
	do("LOCK TABLE ONLY bin1")
	f.primary.Exec(t, "shop", "CREATE TABLE later (a int); REVOKE SELECT ON wages, bins FROM clerk; "+
		"REVOKE UPDATE (b) ON bins FROM clerk")
	is("later|f|f|f|t|id|id sku|3|1|public.stock_id_seq")
	if w := strings.Join(f.Warnings("shop"), "\n"); !strings.Contains(w, "public.stock is locked") {
		t.Errorf("no warning about the locked table: %s", w)
	}
	do("CREATE VIEW listed AS SELECT id, name FROM stock")
	do("COMMIT")
	is("later|f|f|f|t|id name|id sku name|3|1|public.stock_id_seq")
}
