//go:build migrationtools

package release

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"foreshadow/agent/postgres/inventory"
	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/forecast/risk"
)

// toolUsage says how a project writes a migration for a tool, and what else it runs.
type toolUsage struct {
	files        map[string]string // with the placeholders {up} and {down}
	undo         string            // undoes the last $COUNT migrations; empty if the tool cannot
	clearFailure string            // does what Plan.ClearFailure says
}

const (
	golangMigrateCommand = "migrate -path db -database $URL "
	jdbcOptions          = " --url=jdbc:postgresql://$ADDRESS --username=postgres"
	liquibaseOptions     = jdbcOptions + " --changelog-file=db/changelog.xml"
	psqlCommand          = "psql -X -v ON_ERROR_STOP=1 $URL "
)

// toolsWithoutHistory have no table that --pending reads. psql deploys plain files, which Drizzle and node-pg-migrate get too.
var toolsWithoutHistory = []realTool{
	{name: "bun", command: "bun-migrate"},
	{name: "plain", command: `for f in db/*_safer.sql; do
		[ -e $f ] && [ ! -e $f.done ] || continue; ` + psqlCommand + `-f $f || exit; touch $f.done; done`},
}

var toolUsages = map[string]toolUsage{
	"bun": {map[string]string{"8_a.tx.up.sql": "{up}", "8_a.tx.down.sql": "{down}"}, "bun-migrate down",
		psqlCommand + "-c 'DELETE FROM bun_migrations WHERE id = (SELECT max(id) FROM bun_migrations)'"},
	"dbmate": {map[string]string{"8_a.sql": "-- migrate:up\n{up}\n-- migrate:down\n{down}\n"},
		"for i in $(seq $COUNT); do dbmate --url $URL --migrations-dir db --no-dump-schema rollback || exit; done", ""},
	"golang-migrate": {map[string]string{"8_a.up.sql": "{up}", "8_a.down.sql": "{down}"}, golangMigrateCommand + "down $COUNT",
		golangMigrateCommand + "force $(($(" + golangMigrateCommand + "version 2>&1 | cut -d' ' -f1) - 1))"},
	"goose": {map[string]string{"8_a.sql": "-- +goose Up\n{up}\n-- +goose Down\n{down}\n"},
		"for i in $(seq $COUNT); do goose -dir db postgres $URL down || exit; done", ""},
	"liquibase": {map[string]string{"the changes/8_a.sql": "--liquibase formatted sql\n--changeset a:1\n{up}\n--rollback {down}\n"},
		"liquibase rollback-count --count=$COUNT" + liquibaseOptions,
		psqlCommand + "-Atc 'SELECT locked FROM databasechangeloglock' | grep -q f || liquibase release-locks" + jdbcOptions},
	"plain": {map[string]string{"8_a.sql": "{up}", "8_a.down.sql": "{down}"},
		"for f in $(ls -r db/*_safer.down.sql); do " + psqlCommand + "-f $f || exit; done", ""},
	"sql-migrate": {map[string]string{"8_a.sql": "-- +migrate Up\n{up}\n-- +migrate Down\n{down}\n"},
		"sql-migrate down -limit=$COUNT", ""},
	"supabase": {files: map[string]string{"supabase/migrations/8_a.sql": "{up}"}},
}

func (u toolUsage) write(up, down string) map[string]string {
	files := map[string]string{}
	for name, text := range u.files {
		files[name] = strings.NewReplacer("{up}", up, "{down}", down).Replace(text)
	}
	return files
}

const blockingSchemaSQL = `CREATE TABLE customers (id int PRIMARY KEY);
	CREATE TABLE orders (id int PRIMARY KEY, customer int, net int, state text, extra jsonb);
	CREATE INDEX by_net ON orders (net);
	INSERT INTO customers SELECT generate_series(1, 10);
	INSERT INTO orders SELECT i, 1 + i % 10, i, 'new', '{"a": 1}' FROM generate_series(1, 2500) i;
	CREATE SCHEMA tenant; CREATE TABLE tenant.orders (LIKE orders INCLUDING ALL); INSERT INTO tenant.orders TABLE orders`

var blockingMigrations = []struct{ name, up, down string }{
	{"index", "CREATE INDEX by_customer ON orders (customer);\n-- the end", "DROP INDEX by_customer;"},
	{"foreign_key", "ALTER TABLE orders ADD CONSTRAINT of_customer FOREIGN KEY (customer) REFERENCES customers;",
		"ALTER TABLE orders DROP CONSTRAINT of_customer;"},
	{"not_null", "ALTER TABLE orders ALTER net SET NOT NULL;", "ALTER TABLE orders ALTER net DROP NOT NULL;"},
	{"backfill", "ALTER TABLE orders ADD note text;\nUPDATE orders SET note = 'a;{b}?' || state WHERE extra ->> 'a' = '1';",
		"UPDATE orders SET state = state || '!'; ALTER TABLE orders DROP note;"},
	{"type_change", "ALTER TABLE orders ALTER net TYPE bigint;", "ALTER TABLE orders ALTER net TYPE int;"},
	{"settings", "SET search_path = tenant, public;\nSET lock_timeout = '200ms';\nSET statement_timeout = '1min';\n" +
		"ALTER TABLE orders ADD CONSTRAINT one_net UNIQUE (net);\nUPDATE orders SET state = 'open' WHERE state = 'new';\n" +
		"RESET search_path;",
		"ALTER TABLE tenant.orders DROP CONSTRAINT one_net;"},
}

// TestRealToolsDeploySaferFiles compares what a real tool makes of the safer files with the result of the original
// migration: after a deployment, after the tool has undone it, and after a deployment that was interrupted.
func TestRealToolsDeploySaferFiles(t *testing.T) {
	t.Parallel()
	for _, tool := range slices.Concat(realTools, toolsWithoutHistory) {
		name, _, _ := strings.Cut(tool.name, "@")
		usage, getsFiles := toolUsages[name]
		if !getsFiles {
			continue
		}

		t.Run(tool.name, func(t *testing.T) {
			t.Parallel()
			base := newDeployments(t, tool)(t, "base")
			base.server.Exec(t, base.database, blockingSchemaSQL)
			base.writeFiles(usage.write("SELECT 1;", "SELECT 1;"))
			base.mustRun(tool.command)

			for i, m := range blockingMigrations {
				t.Run(m.name, func(t *testing.T) {
					base.t = t
					original := base.copy(m.name)
					plan, files := original.saferFiles(usage.write(m.up, m.down))
					s := saferDeployment{base: base, name: m.name, usage: usage, files: files}
					original.server.Exec(t, original.database, m.up)
					s.applied = original.state()
					original.server.Exec(t, original.database, "RESET ALL; "+m.down)
					s.undone = original.state()

					if (plan.ClearFailure == "") != (usage.clearFailure == "") {
						t.Errorf("ClearFailure = %q, but the test runs %q", plan.ClearFailure, usage.clearFailure)
					}
					s.deployAndUndo(t, 1+len(plan.Resumes))
					t.Run("interrupted", func(t *testing.T) { s.deployWithInterruptions(t, i) })
				})
			}
		})
	}
}

// saferFiles rewrites a migration, and returns the new files with their plan.
func (d deployment) saferFiles(original map[string]string) (*migrations.Plan, map[string]string) {
	read := func(files map[string]string) *migrations.Plan {
		draft := deployment{t: d.t, tool: d.tool, dir: d.t.TempDir()}
		draft.writeFiles(files)
		plan, err := migrations.Read(migrations.Options{Path: filepath.Join(draft.dir, "db"), Tool: d.tool.name})
		if err != nil {
			d.t.Fatal(err)
		}
		return plan
	}

	directory := filepath.Dir(slices.Min(slices.Collect(maps.Keys(original))))
	plan := read(original)
	slow := risk.Migration{SQL: plan.Script, IsOneTransaction: !plan.HasTransactions, MaxBlock: time.Second,
		Duration: func(string) time.Duration { return time.Minute }}
	rewrite, err := slow.Rewrite(d.t.Context(), catalogQuerier(d.server.Conn(d.t, d.database)))
	if err != nil || len(rewrite.Parts) == 0 {
		d.t.Fatalf("the migration is not rewritten: %v, %q", err, rewrite.Remaining)
	}

	files := map[string]string{}
	for _, f := range plan.Replace(rewrite.Parts).Files {
		files[filepath.Join(directory, f.Name)] = f.Text
	}
	return read(maps.Clone(files)), files
}

// state describes the catalog and the rows, without the order of columns and the positions of sequences.
func (d deployment) state() map[string]map[string]string {
	conn := d.server.Conn(d.t, d.database)
	defer conn.Close(d.t.Context())
	all, err := inventory.Read(d.t.Context(), conn)
	if err != nil {
		d.t.Fatal(err)
	}

	state := map[string]map[string]string{"rows": {}}
	for _, o := range all.Objects {
		delete(o.Attributes, inventory.LastValue)
		if isNamedByOID := o.Is(inventory.Trigger) && o.IsInternal; !isNamedByOID && !o.Is("database") {
			state[o.Kind+" "+o.Identity] = o.Attributes
		}
	}
	for _, table := range []string{"public.orders", "tenant.orders"} {
		state["rows"][table] = d.server.Query(d.t, d.database,
			"SELECT md5(string_agg(to_jsonb(t)::text, '' ORDER BY id)) FROM "+table+" t")[0][0]
	}
	return state
}

// saferDeployment holds the safer files of a migration, and the states that the original one leads to.
type saferDeployment struct {
	base            deployment
	name            string
	usage           toolUsage
	files           map[string]string
	applied, undone map[string]map[string]string
}

func (s saferDeployment) start(t *testing.T, suffix string) deployment {
	d := s.base.copy(s.name + "_" + suffix)
	d.t = t
	d.dir = t.TempDir()
	d.writeFiles(s.usage.write("SELECT 1;", "SELECT 1;"))
	d.writeFiles(maps.Clone(s.files))
	return d
}

func (d deployment) requireState(want map[string]map[string]string) {
	d.t.Helper()
	if diff := cmp.Diff(want, d.state()); diff != "" {
		d.t.Fatalf("-original +safer files:\n%s", diff)
	}
}

func (s saferDeployment) deployAndUndo(t *testing.T, count int) {
	d := s.start(t, "whole")
	isDeployed := t.Run("deployed", func(t *testing.T) {
		d.t = t
		d.mustRun(d.tool.command)
		d.requireState(s.applied)
	})
	if !isDeployed || s.usage.undo == "" {
		return
	}

	t.Run("undone", func(t *testing.T) {
		d.t = t
		d.mustRun(fmt.Sprintf("COUNT=%d; %s", count, s.usage.undo))
		d.requireState(s.undone)
	})
}

// stopsSQL stops each statement that changes the table orders, unless it is listed in stops.passed. It stops just before its
// end, where CONCURRENTLY leaves an invalid index. Sequences keep their values after an error. The function does not spell
// out the table's name, because a type change refuses to run if a new function has it.
const stopsSQL = `CREATE SCHEMA stops;
	CREATE TABLE stops.passed (hash int);
	CREATE SEQUENCE stops.last MINVALUE -2147483648;
	CREATE SEQUENCE stops.count START %d;
	CREATE FUNCTION stops.stop() RETURNS void LANGUAGE plpgsql AS $$
	DECLARE this int := hashtext(regexp_replace(current_query(), '--[^\n]*|\s', '', 'g'));
	BEGIN
		IF current_query() !~ '[o]rders' OR this IN (TABLE stops.passed) THEN RETURN; END IF;
		PERFORM setval('stops.last', this);
		IF nextval('stops.count') %% 2 = 0 THEN PERFORM pg_terminate_backend(pg_backend_pid()); END IF;
		RAISE lock_not_available;
	END $$;
	CREATE FUNCTION stops.on_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN PERFORM stops.stop(); END';
	CREATE EVENT TRIGGER stop ON ddl_command_end EXECUTE FUNCTION stops.on_ddl()`

// backfillStopsSQL stops a backfill after its first batch.
const backfillStopsSQL = `SET session_replication_role = replica; -- so that the event trigger does not fire
	CREATE FUNCTION stops.on_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM stops.stop(); RETURN NULL; END';
	CREATE TRIGGER stop AFTER UPDATE ON orders FOR EACH ROW WHEN (NEW.id = 1500) EXECUTE FUNCTION stops.on_row();
	CREATE TRIGGER stop AFTER UPDATE ON tenant.orders FOR EACH ROW WHEN (NEW.id = 1500) EXECUTE FUNCTION stops.on_row();
	RESET session_replication_role`

// deployWithInterruptions stops each statement once, alternately with an error and by ending its session. After each stop, it
// clears the failure and runs the tool again. The migration's index decides which kind of stop comes first.
func (s saferDeployment) deployWithInterruptions(t *testing.T, index int) {
	const passSQL = `INSERT INTO stops.passed SELECT last_value FROM stops.last
		WHERE is_called AND last_value NOT IN (TABLE stops.passed) RETURNING hash`
	d := s.start(t, "stopped")
	d.server.Exec(t, d.database, fmt.Sprintf(stopsSQL, 1+index))
	if strings.Contains(blockingMigrations[index].up, "UPDATE") {
		d.server.Exec(t, d.database, backfillStopsSQL)
	}

	stops, invalidIndexes := 0, 0
	for output, err := d.run(d.tool.command); err != nil; output, err = d.run(d.tool.command) {
		if len(d.server.Query(t, d.database, passSQL)) == 0 {
			t.Fatalf("after %d stops, the tool fails without an interruption:\n%s", stops, output)
		}
		stops++
		invalidIndexes += len(d.server.Query(t, d.database, "SELECT 1 FROM pg_index WHERE NOT indisvalid"))
		d.mustRun(s.usage.clearFailure)
	}

	t.Logf("stops: %d", stops)
	if buildsIndex := strings.Contains(fmt.Sprint(s.files), "INDEX CONCURRENTLY"); stops == 0 || buildsIndex && invalidIndexes == 0 {
		t.Errorf("%d stops left %d invalid indexes, so the test proves little", stops, invalidIndexes)
	}
	d.server.Exec(t, d.database, "DROP SCHEMA stops CASCADE")
	d.requireState(s.applied)
}
