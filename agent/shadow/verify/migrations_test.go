package verify

import (
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/cluster/pace/pacetest"
)

// migrations are changes of columns that no row follows; some rewrite the table.
var migrations = []string{
	"ALTER TABLE rank ADD x int NOT NULL DEFAULT 5", "ALTER TABLE rank ALTER x TYPE float8",
	"ALTER TABLE rank ADD y int NOT NULL DEFAULT 5; ALTER TABLE rank ALTER y TYPE numeric(8,2) USING y / 3.0",
	"ALTER TABLE rank ADD z text; UPDATE rank SET z = id; ALTER TABLE rank ALTER z TYPE uuid USING md5(z)::uuid; ALTER TABLE other ADD z timestamptz DEFAULT now()",
	"ALTER TABLE rank DROP x; ALTER TABLE rank ADD x int[] NOT NULL DEFAULT '{1}'", "ALTER TABLE rank ALTER x TYPE text USING x::text, ALTER a TYPE bigint",
	"ALTER TABLE parts ADD x int NOT NULL DEFAULT 5", "ALTER TABLE parts ALTER x TYPE float8", "VACUUM FULL rank", "ALTER TABLE rank SET SCHEMA aside", "ALTER TABLE aside.rank SET SCHEMA public",
	"CREATE TABLE parts_2 PARTITION OF parts FOR VALUES IN (2); INSERT INTO parts VALUES (1, 2)", "ALTER TABLE parts ALTER x DROP DEFAULT, ALTER x TYPE date USING '2026-01-01'::date + id",
	"ALTER TABLE other ADD g int GENERATED ALWAYS AS (id * 2) STORED", "ALTER TABLE other ADD s serial",
}

func TestIdleTablesBecomeEqualAfterMigrations(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	w := startKeeping(t, pg, `CREATE SCHEMA aside; CREATE TABLE rank (id int PRIMARY KEY, a int); INSERT INTO rank SELECT g, g FROM generate_series(1, 9) g;
		CREATE TABLE other (id int PRIMARY KEY); INSERT INTO other VALUES (1), (2); CREATE TABLE parts (id int, k int, PRIMARY KEY (id, k)) PARTITION BY LIST (k);
		CREATE TABLE parts_1 PARTITION OF parts FOR VALUES IN (1); INSERT INTO parts VALUES (7, 1)`, shadow.Limit{}, 200*time.Millisecond, Options{})
	for _, sql := range migrations {
		w.exec(sql)
		pacetest.Eventually(t, "all tables are equal after "+sql, func() bool {
			for _, r := range w.verify() {
				if r.State != Equal {
					return false
				}
			}
			return true
		})
	}
}
