package release

import (
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

func TestMigrationRunsAsTheRoleThatRunsItInProduction(t *testing.T) {
	t.Parallel()
	const roles = `CREATE ROLE shop LOGIN; CREATE ROLE web LOGIN; CREATE ROLE admin LOGIN; CREATE ROLE alice LOGIN IN ROLE shop, web, admin;
		ALTER TABLE public.orders OWNER TO shop; ALTER TABLE public.customers OWNER TO shop;
		GRANT ALL ON public.orders TO web; GRANT CREATE ON SCHEMA public TO shop; CREATE SCHEMA jobs AUTHORIZATION admin;`
	const audit = `CREATE TABLE audit (id bigint);
		CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN INSERT INTO audit VALUES (NEW.id); RETURN NEW; END$$;
		CREATE TRIGGER audit AFTER UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION audit()`

	const queue = "CREATE TABLE jobs.queue ()"
	const toolTable = "CREATE TABLE public.schema_migrations (version text); ALTER TABLE public.schema_migrations OWNER TO admin"

	for _, c := range []struct {
		name, setup, caller, role, script string
		isRestored                        bool
		verdict, reason                   string
	}{
		{"owner calls", "", "shop", "", audit, true, report.Pass, ""},
		{"other role calls", "", "web", "", audit, true, report.Fail, "Next: Grant the privilege"},
		{"default privileges", "ALTER DEFAULT PRIVILEGES FOR ROLE shop GRANT ALL ON TABLES TO web", "web", "", audit, true, report.Pass, ""},
		{"owner of the named table", "ALTER TABLE public.customers OWNER TO admin", "shop", "", audit, true, report.Pass, ""},
		{"owner of a tool's table", toolTable, "shop", "", queue, true, report.Pass, ""},
		{"tester beside production", "", "shop", "", audit, false, report.Fail, `as role "alice"`},
		{"missing privilege", "", "shop", "", queue, true, report.Unknown, "role = NAME"},
		{"role in the script", "", "shop", "", "SET ROLE admin;" + queue, true, report.Pass, ""},
		{"given role", "", "shop", "admin", queue, false, report.Pass, ""},
		{"given role without the privilege", "", "shop", "shop", queue, false, report.Fail, "42501"},
	} {
		t.Run(c.name, func(t *testing.T) {
			instance := newTestInstance(t)
			instance.Run("next", roles+c.setup)
			r := newTestRunner(t, instance)
			usage := []forecast.RoleUsage{{Fingerprint: "1", Text: "UPDATE orders SET total = $1 WHERE id = $2", Calls: 1, Rows: 1, Ms: 20,
				Role: c.caller, LastCall: r.Now()}}
			source := sourceOf(func() []forecast.RoleUsage { return usage })
			source.IsRestored = c.isRestored
			r.Source = func(string) (rehearsal.Source, error) { return source, nil }

			p, err := Run(t.Context(), r, Request{Instance: "next", Role: "alice", Tester: report.Tester{Role: "alice"}, Script: c.script,
				Params: map[string]string{"duration": "1ms", "max_block": "1 min", "role": c.role}})
			if err != nil {
				t.Fatal(err)
			}
			if p.Verdict != c.verdict || !strings.Contains(p.Reason, c.reason) {
				t.Errorf("got %s: %s\nwant %s with %q", p.Verdict, p.Reason, c.verdict, c.reason)
			}
		})
	}
}

//suite:newest
func TestGivenRoleMustBeOneToWhichTheTesterCanSwitch(t *testing.T) {
	t.Parallel()
	instance := newTestInstance(t)
	instance.Run("next", "CREATE ROLE alice LOGIN; CREATE ROLE admin LOGIN")
	r := newTestRunner(t, instance)

	for role, want := range map[string]string{"admin": sqlerr.InsufficientPrivilege, "nobody": sqlerr.UndefinedObject,
		inside.Owner: sqlerr.UndefinedObject} {
		_, err := Run(t.Context(), r, Request{Instance: "next", Role: "alice", Tester: report.Tester{Role: "alice"},
			Script: "CREATE TABLE a ()", Params: map[string]string{"role": role}})
		if sqlerr.Code(err) != want {
			t.Errorf("role %s: got %v, want SQLSTATE %s", role, err, want)
		}
	}
}

func TestSuperuserOfProductionMaySuspendTriggers(t *testing.T) {
	t.Parallel()
	runner := newRunnerWithoutLoad(t, `CREATE ROLE admin LOGIN BYPASSRLS IN ROLE pg_monitor, pg_read_all_data, pg_write_all_data;
		ALTER TABLE orders OWNER TO admin; ALTER TABLE customers OWNER TO admin`)
	const script = `DO $$ BEGIN
		IF current_setting('server_version_num')::int >= 150000 THEN SET LOCAL session_replication_role = replica; END IF; END $$`
	p, err := Run(t.Context(), runner, Request{Instance: "next", Script: script})
	if err != nil || p.Verdict != report.Pass {
		t.Errorf("got %+v, %v, want a pass", p, err)
	}
}
