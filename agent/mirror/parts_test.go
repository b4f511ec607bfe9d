package mirror_test

import (
	"log/slog"
	"testing"
	"time"

	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/catalog"
)

func TestSchemaLargerThanTheLockTableIsDumpedInParts(t *testing.T) {
	t.Parallel()
	p := pgtest.Start(t, "max_connections=30")
	restart := func(locks string) {
		p.Exec(t, "postgres", "ALTER SYSTEM SET max_locks_per_transaction = "+locks)
		if err := p.Stop(deadline(t), true); err != nil {
			t.Fatal(err)
		}
		if err := p.Start(deadline(t)); err != nil {
			t.Fatal(err)
		}
	}

	p.CreateDatabase(t, "shop")
	p.Exec(t, "shop", shop+`;
		CREATE STATISTICS "the two" ON customer, total FROM orders; COMMENT ON STATISTICS "the two" IS 'it''s \';
		ALTER STATISTICS "the two" SET STATISTICS 7; ALTER STATISTICS "the two" OWNER TO clerk;
		CREATE TABLE sales (id int, at date, PRIMARY KEY (id, at)) PARTITION BY RANGE (at); CREATE INDEX ON sales (at);
		CREATE TABLE parent (a serial); CREATE TABLE older (id int, at date NOT NULL);
		CREATE TABLE "A $1" (a int); CREATE SEQUENCE free`)
	p.Exec(t, "shop", "DO $$ BEGIN FOR i IN 1..250 LOOP EXECUTE 'CREATE TABLE t' || i || ' (a int)'; END LOOP; END $$")
	p.Exec(t, "shop", `CREATE TABLE sales_1 PARTITION OF sales FOR VALUES FROM ('2020-01-01') TO ('2021-01-01');
		CREATE TABLE child () INHERITS (parent); CREATE VIEW wide AS SELECT * FROM big, "A $1";
		CREATE FUNCTION of_row(child) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE TABLE goods (id int PRIMARY KEY);
		ALTER TABLE customers ADD best int REFERENCES goods; ALTER TABLE customers ALTER best SET DEFAULT nextval('free');
		CREATE TABLE later (id int, at date NOT NULL) PARTITION BY RANGE (at); CREATE INDEX ON later (id);
		ALTER TABLE later ATTACH PARTITION older DEFAULT; CREATE TABLE identity (id int GENERATED ALWAYS AS IDENTITY)`)
	restart("10")
	f := &fixture{primary: p, opts: mirror.Options{Dir: pgtest.Dir(t), SourceDSN: p.DSN("postgres", "shop"),
		CatalogSQL: catalog.SQL, Poll: time.Hour, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}}
	f.run(t)
	if n, err := f.Parts(deadline(t), "shop"); n != 3 || err != nil {
		t.Errorf("Parts = %d, %v; want 3", n, err)
	}
	if w := f.Warnings("shop"); len(w) > 0 {
		t.Errorf("warnings: %v, want none", w)
	}
	restart("1000")
	f.sameAsWhole(t)
}
