package mirror_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/catalog"
)

// traceless are changes that delete rows of the catalog and write few or none.
var traceless = []string{
	`DROP INDEX i@`, `CREATE TRIGGER g# BEFORE INSERT ON r@ FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()`,
	`DROP TRIGGER g@ ON r@`, `ALTER TABLE r@ ADD CONSTRAINT f# FOREIGN KEY (id) REFERENCES customers NOT VALID`,
	`ALTER TABLE r@ DROP CONSTRAINT f@`, `DROP POLICY p@ ON r@`, `COMMENT ON TABLE r@ IS 'x'`, `COMMENT ON TABLE r@ IS NULL`,
	`COMMENT ON COLUMN r@.id IS NULL`, `CREATE RULE u# AS ON DELETE TO r@ DO INSTEAD NOTHING`, `DROP RULE u@ ON r@`,
	`ALTER TABLE r@ ALTER COLUMN m DROP DEFAULT`, `ALTER TABLE r@ DETACH PARTITION r@`, `ALTER TABLE r@ NO INHERIT r@`,
	`CREATE TABLE r# (); ALTER TABLE r# INHERIT r@`, `ALTER TABLE r@ DROP CONSTRAINT k@`, `ALTER INDEX i@ RENAME TO i#`,
	`COMMENT ON INDEX i@ IS 'y'`, `TRUNCATE r@`, `CREATE ROLE o#; GRANT SELECT ON customers TO o#`, `ALTER ROLE o@ RENAME TO o#`, `CREATE TEMP TABLE t# (a int PRIMARY KEY)`, `REFRESH MATERIALIZED VIEW r@`,
	`BEGIN; SAVEPOINT a; GRANT SELECT ON r@ TO reader; SAVEPOINT b; REVOKE ALL ON customers FROM reader; RELEASE a; COMMIT`,
}

// removals runs each kind of traceless change in a valid order, because random names rarely match an existing object.
var removals = []string{
	`CREATE TABLE a (id int CONSTRAINT k UNIQUE, m int DEFAULT 1); CREATE INDEX i ON a (m); CREATE POLICY p ON a USING (m > 1);
	 COMMENT ON COLUMN a.id IS 'x'; CREATE TABLE heir (LIKE a); CREATE MATERIALIZED VIEW v AS TABLE a;
	 CREATE TABLE whole (id int) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF whole DEFAULT`,
	`COMMENT ON INDEX i IS 'y'`, `ALTER INDEX i RENAME TO j`, `DROP INDEX j`,
	`CREATE TRIGGER g BEFORE INSERT ON a FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()`, `DROP TRIGGER g ON a`,
	`ALTER TABLE a ADD CONSTRAINT f FOREIGN KEY (id) REFERENCES customers NOT VALID`, `ALTER TABLE a DROP CONSTRAINT f`,
	`DROP POLICY p ON a`, `COMMENT ON TABLE a IS 'x'`, `COMMENT ON TABLE a IS NULL`, `COMMENT ON COLUMN a.id IS NULL`,
	`CREATE RULE u AS ON DELETE TO a DO INSTEAD NOTHING`, `DROP RULE u ON a`, `ALTER TABLE a ALTER COLUMN m DROP DEFAULT`,
	`ALTER TABLE whole DETACH PARTITION part`, `ALTER TABLE heir INHERIT a`, `ALTER TABLE heir NO INHERIT a`,
	`ALTER TABLE a DROP CONSTRAINT k`, `TRUNCATE a`, `CREATE ROLE o; GRANT SELECT ON a TO o`, `ALTER ROLE o RENAME TO renamed`,
	`CREATE TEMP TABLE t (a int PRIMARY KEY)`, `REFRESH MATERIALIZED VIEW v`,
	`BEGIN; SAVEPOINT a; GRANT SELECT ON a TO reader; SAVEPOINT b; REVOKE ALL ON a FROM renamed; RELEASE a; COMMIT`,
}

func TestIncrementalFingerprintEqualsFullFingerprint(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", shop)
	m, err := mirror.New(mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"), CatalogSQL: catalog.SQL})
	if err != nil {
		t.Fatal(err)
	}

	look := m.FingerprintChecker(t.Context())
	conn, slow := p.Conn(t, "shop"), p.Conn(t, "shop")
	random, list, number := rand.New(rand.NewPCG(2, 0)), slices.Concat(changes, wholeChanges, traceless, traceless), 0
	run := func(conn *pgx.Conn, sql string) error {
		_, err := conn.Exec(t.Context(), sql, pgx.QueryExecModeSimpleProtocol)
		return err
	}

	for _, sql := range removals {
		if err := errors.Join(run(conn, sql), look()); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}

	rounds := 1500
	if testing.Short() {
		rounds = 200
	}
	for range rounds {
		change := list[random.IntN(len(list))]
		if number < 12 {
			change = changes[number%3]
		}
		sql := strings.ReplaceAll(change, "#", strconv.Itoa(number))
		for strings.Contains(sql, "@") {
			sql = strings.Replace(sql, "@", strconv.Itoa(random.IntN(number+1)), 1)
		}

		if run(conn, sql) != nil {
			_ = run(conn, "ROLLBACK")
			if number < 12 {
				number++
			}
			continue
		}

		number++
		switch number % 20 {
		case 7:
			err = run(slow, "BEGIN; CREATE TABLE slow"+strconv.Itoa(number)+" (); SELECT 1")
		case 14:
			err = run(slow, "COMMIT")
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := look(); err != nil {
			t.Fatalf("after %s: %v", sql, err)
		}
	}
	if number < rounds/10 {
		t.Errorf("only %d of %d random changes succeeded", number, rounds)
	}
}

func TestSinglePropertiesAndPrivilegesChangeTheFingerprint(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t)
	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", shop+`; CREATE TABLE plain (a int); CREATE TYPE one AS (a int); CREATE EXTENSION postgres_fdw;
		CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw; CREATE FOREIGN TABLE distant (a int) SERVER far`)
	m, err := mirror.New(mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"), CatalogSQL: catalog.SQL})
	if err != nil {
		t.Fatal(err)
	}

	last, err := m.Fingerprint(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range []string{
		"REVOKE SELECT ON pg_catalog.pg_stat_activity FROM PUBLIC", "GRANT SELECT (rolpassword) ON pg_catalog.pg_authid TO reader",
		"REVOKE EXECUTE ON FUNCTION pg_catalog.pg_sleep FROM PUBLIC", "REVOKE USAGE ON TYPE money FROM PUBLIC",
		"REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC", "COMMENT ON SCHEMA public IS 'the shop'",
		"ALTER TABLE customers CLUSTER ON customers_pkey", "ALTER TABLE plain OF one", "ALTER TABLE plain NOT OF",
		"ALTER FOREIGN TABLE distant OPTIONS (ADD table_name 'x')", "ALTER SERVER far OPTIONS (ADD host 'x')",
		"ALTER FOREIGN DATA WRAPPER postgres_fdw NO VALIDATOR",
		"CREATE TRANSFORM FOR int LANGUAGE sql (FROM SQL WITH FUNCTION prsd_lextype(internal))",
		"ALTER EXTENSION postgres_fdw ADD TABLE plain", "ALTER EXTENSION postgres_fdw DROP TABLE plain",
	} {
		p.Exec(t, "shop", change)
		now, err := m.Fingerprint(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if now == last {
			t.Errorf("the fingerprint is unchanged after %s", change)
		}
		last = now
	}
}
