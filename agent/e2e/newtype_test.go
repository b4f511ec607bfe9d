package e2e_test

import (
	"fmt"
	"slices"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/engine"
)

func TestQueryWaitsUntilSchemaAndShadowAgreeOnType(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE mark (n int PRIMARY KEY);
		CREATE TABLE lamps (id int PRIMARY KEY, watts int, price numeric(5,1)) PARTITION BY RANGE (id);
		CREATE TABLE lamp PARTITION OF lamps DEFAULT; INSERT INTO lamps VALUES (1, 7, 1.5)`)
	var held gate
	source, db := live(t, pg, held.pass)
	t.Cleanup(held.open)
	source.Shadow = behind{source.Shadow, held.open}
	s := connect(t, newEngine(t, engine.Options{Sources: []engine.Source{source}}), "postgres")
	check := func(query string) {
		t.Helper()
		got, want := run(t, s, query), pg.Query(t, "postgres", query)
		if got.err != "" || !slices.EqualFunc(got.rows, want, slices.Equal) {
			t.Errorf("%s: got %v %s, want %v", query, got.rows, got.err, want)
		}
	}

	// The shadow is ahead: a transaction block keeps the session on the old schema.
	for i, c := range []struct{ change, query string }{
		{"ALTER watts TYPE text USING watts || ' W'", "SELECT watts || '.' FROM lamp"},
		{"ALTER price TYPE numeric(7,3) USING price / 4", "SELECT price::text FROM lamps"},
	} {
		check(c.query)
		run(t, s, "BEGIN")
		pg.Exec(t, "postgres", fmt.Sprintf("ALTER TABLE lamps %s; UPDATE lamp SET id = id; INSERT INTO mark VALUES (%d)", c.change, i))
		pacetest.Eventually(t, "capture has stored the change", func() bool {
			return stored(t, pg, db, i, names(t, pg))
		})
		check(c.query)
		run(t, s, "COMMIT")
	}

	// The mirror is ahead: the statement needs a new view, and the shadow is held back until the statement waits for it.
	held.shut()
	pg.Exec(t, "postgres", "ALTER TABLE lamps ALTER watts TYPE int USING length(watts); CREATE VIEW power AS SELECT watts FROM lamp")
	check("SELECT watts FROM power")
}

// The new column's grants do not cover the old values, which the shadow still has while it lags behind the schema.
func TestReplacedColumnNeverShowsDroppedValues(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE cards (id int PRIMARY KEY, pin text) PARTITION BY RANGE (id);
		CREATE TABLE card (pin text, id int PRIMARY KEY); ALTER TABLE cards ATTACH PARTITION card DEFAULT;
		INSERT INTO cards VALUES (1, 's3cret')`)
	var held gate
	source, _ := live(t, pg, held.pass)
	t.Cleanup(held.open)

	source.Shadow = behind{source.Shadow, held.open}
	s := connect(t, newEngine(t, engine.Options{Sources: []engine.Source{source}}), "postgres")
	check := func(query, want string) {
		t.Helper()
		if got := run(t, s, query); got.err != "" || fmt.Sprint(got.rows) != want {
			t.Errorf("%s: got %v %s, want %s", query, got.rows, got.err, want)
		}
	}

	check("SELECT pin FROM cards", "[[s3cret]]")
	for i, table := range []string{"cards", "card"} {
		held.shut()
		// The new view makes the session move to the new schema.
		pg.Exec(t, "postgres", fmt.Sprintf(`ALTER TABLE cards DROP pin CASCADE; ALTER TABLE cards ADD pin text DEFAULT 'new %[1]d';
			CREATE VIEW pins%[1]d AS SELECT pin FROM %[2]s`, i, table))
		check(fmt.Sprintf("SELECT pin FROM pins%d", i), fmt.Sprintf("[[new %d]]", i))
	}
}
