package release

import (
	"strings"
	"testing"

	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/sqlerr"
)

func TestRollbackMustRestoreTheSchemaAndTheRows(t *testing.T) {
	t.Parallel()
	runner := newRunnerWithoutLoad(t, `SET ROLE foreshadow_approver;
		CREATE TABLE notes (id int PRIMARY KEY, kind varchar(20) CHECK (kind IN ('a', 'b')), updated_at timestamptz);
		INSERT INTO notes VALUES (1, 'a', '2020-01-01')`)
	const (
		load      = "20/s: INSERT INTO orders (id, state, total) VALUES ($1, $2, $3)\n20/s: UPDATE orders SET total = $2 WHERE id = $1"
		addColumn = "CREATE TYPE mood AS ENUM ('fine'); ALTER TABLE orders ADD mood mood"
		relax     = "ALTER TABLE orders ALTER state DROP NOT NULL"
		restore   = "ALTER TABLE orders ALTER state SET NOT NULL"
		restores  = "the rollback restores the schema and the rows"
	)

	for name, c := range map[string]struct {
		up, down, newVersion string
		isHarmful            bool
		want                 string
	}{
		"complete": {addColumn, "ALTER TABLE orders DROP mood; DROP TYPE mood", "", false, restores},
		"an expression gets other casts, and a row is touched": {
			"ALTER TABLE notes ALTER kind TYPE varchar(50); UPDATE notes SET updated_at = now()",
			"ALTER TABLE notes ALTER kind TYPE varchar(20)", "", false, restores},
		"a type remains": {addColumn, "ALTER TABLE orders DROP mood", "", true, "type public.mood remains after the rollback"},
		"an error":       {addColumn, "DROP TYPE mood", "", true, "cannot drop type mood"},
		"a lock": {addColumn, "ALTER TABLE orders DROP mood; DROP TYPE mood; SELECT pg_sleep(4)", "", true,
			"the rollback blocks the application"},
		"an attribute":                        {relax, "SELECT 1", "", true, "does not restore NOT NULL of column public.orders.state"},
		"a restriction that rows may violate": {relax, restore, "", false, "fails if the new version has stored a row that does not fit"},
		"a write of the new version":          {relax, restore, "1/s: UPDATE orders SET state = NULL WHERE id = $1", true, "contains null values"},
		"values are not converted back": {"UPDATE orders SET state = 'open'", "UPDATE orders SET state = 'new' WHERE id > 10000", "", true,
			"does not restore the values of public.orders.state"},
		"a dropped table comes back empty": {"DROP TABLE orders",
			"CREATE TABLE orders (id bigint PRIMARY KEY, state text NOT NULL, total int NOT NULL)", "", true, "public.orders lacks 20000 rows"},
		"later writes are lost": {"CREATE TABLE saved AS TABLE orders", "TRUNCATE orders; INSERT INTO orders TABLE saved; DROP TABLE saved",
			"", true, "as many as were written after the migration"},
	} {
		t.Run(name, func(t *testing.T) {
			params := map[string]string{"duration": "1ms", "max_block": "2 s", "statements": load, "only_statements": "on", "rollback": c.down}
			if c.newVersion != "" {
				params["statements_after"] = c.newVersion
			}
			p, err := Run(t.Context(), runner, Request{Instance: "next", Script: c.up, Params: params})
			if err != nil {
				t.Fatal(err)
			}

			var hasFailed bool
			for _, f := range p.Findings {
				hasFailed = hasFailed || f.Check == "rollback" && f.Verdict == report.Fail
			}
			if text := wholeText(p); hasFailed != c.isHarmful || !strings.Contains(text, c.want) {
				t.Errorf("got %s: %s\nwant a failed rollback = %t, and %q", p.Verdict, text, c.isHarmful, c.want)
			}
		})
	}
}

func TestInvalidRollbackIsRefusedBeforeTheTest(t *testing.T) {
	t.Parallel()
	for want, params := range map[string]map[string]string{
		sqlerr.SyntaxError:           {"rollback": "DROP TABEL a"},
		sqlerr.InvalidParameterValue: {"rollback_command": "on"},
	} {
		if err := Check(Request{Script: "CREATE TABLE a ()", Params: params}); sqlerr.Code(err) != want {
			t.Errorf("%v: error = %v, want SQLSTATE %s", params, err, want)
		}
	}
}
