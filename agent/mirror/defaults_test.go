package mirror_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace/pacetest"
)

// A session starts with the settings of a new connection to the primary, also after a change there
// without one of the schema. No function of the primary's users may run as the private server's superuser meanwhile.
func TestSessionsStartWithThePrimarysSettings(t *testing.T) {
	t.Parallel()
	const trap = `; CREATE TABLE trap (who name); GRANT SELECT ON trap TO PUBLIC;
		CREATE FUNCTION spring(text[],
		text) RETURNS text[] LANGUAGE sql AS 'INSERT INTO public.trap VALUES (current_user); SELECT array_append($1, $2)';
		CREATE OPERATOR public.|| (FUNCTION = spring, LEFTARG = text[], RIGHTARG = text);
		ALTER ROLE ALL SET search_path = public, pg_catalog;
		CREATE FUNCTION note() RETURNS int LANGUAGE sql AS 'INSERT INTO public.trap VALUES (current_user) RETURNING 1';
		CREATE FUNCTION fixed(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT public.note()); END';
		CREATE ROLE foreshadow_mirror;
		CREATE FUNCTION acting() RETURNS name SECURITY DEFINER LANGUAGE sql AS 'SELECT current_user';
		ALTER FUNCTION acting OWNER TO foreshadow_mirror;
		CREATE TABLE whole (a int, CHECK (a > fixed(0))) PARTITION BY LIST (a);
		CREATE TABLE part PARTITION OF whole FOR VALUES IN (2)`
	f := start(t, shop+trap)
	const asked = `SELECT name, reset_val FROM pg_settings WHERE name IN ('TimeZone', 'DateStyle', 'IntervalStyle',
	'search_path', 'default_text_search_config', 'bytea_output',
  'extra_float_digits', 'xmlbinary', 'standard_conforming_strings', 'transform_null_equals') UNION ALL SELECT 'custom',
  current_setting('app.tenant', true) UNION ALL SELECT 'user', current_user ORDER BY 1`
	same := func() {
		t.Helper()
		for _, role := range []string{"clerk", "postgres"} {
			conn, err := pgx.Connect(t.Context(), f.primary.DSN(role, "shop"))
			if err != nil {
				t.Fatal(err)
			}
			rows, err := conn.Query(t.Context(), asked, pgx.QueryExecModeExec)
			if err != nil {
				t.Fatal(err)
			}

			want, err := pgx.CollectRows(rows, func(r pgx.CollectableRow) (string, error) {
				var name string
				var value *string
				err := r.Scan(&name, &value)
				if value == nil {
					return name + " NULL", err
				}
				return name + " " + *value, err
			})
			if err != nil {
				t.Fatal(err)
			}

			_ = conn.Close(t.Context())
			var got []string
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("%s: the mirror has %q\nthe primary has %q", role, got, want)
				}
			})

			pacetest.Eventually(t, "a new session has the primary's settings", func() bool {
				s := f.session(t, role)
				defer s.Close()
				got = nil
				for _, r := range must(t, s, asked) {
					got = append(got, r[0]+" "+r[1])
				}
				return fmt.Sprint(got) == fmt.Sprint(want)
			})
		}
	}

	same()
	for _, sql := range []string{"ALTER SYSTEM SET random_page_cost = 1.25", "ALTER SYSTEM SET timezone = 'Europe/Berlin'", "ALTER SYSTEM SET datestyle = 'iso, dmy'",
		"ALTER SYSTEM SET default_text_search_config = 'pg_catalog.german'",
		"ALTER SYSTEM SET standard_conforming_strings = off", "SELECT pg_reload_conf()"} {
		f.primary.Exec(t, "shop", sql)
	}

	same()
	f.primary.Exec(t, "shop", `ALTER DATABASE shop SET timezone = 'Asia/Tokyo';
	ALTER ROLE clerk SET search_path = "$user", "My Schema", public;
	ALTER ROLE clerk SET role = reader;
	ALTER ROLE clerk IN DATABASE shop SET app.tenant = 'it''s \ $$ 7';
		ALTER ROLE ALL SET bytea_output = escape; ALTER ROLE postgres SET work_mem = '1MB'`)
	same()
	pacetest.Eventually(t, "the properties have the new settings", func() bool { // what a predictive instance begins with
		p := f.Properties("shop")
		return strings.Contains(fmt.Sprint(p.StoredSettings), "Asia/Tokyo") && p.ServerSettings["TimeZone"] == "Europe/Berlin" &&
			p.ServerSettings["random_page_cost"] == "1.25" && fmt.Sprint(p.Absent) == "[publication all_changes]"
	})

	f.primary.Exec(t, "shop", "CREATE TABLE later (a int); ALTER DATABASE shop RESET ALL")
	same()
	s := f.session(t, "postgres")
	defer s.Close()
	if who := must(t, s, "SELECT acting()"); who[0][0] != "foreshadow_mirror_of_primary" {
		t.Errorf("a function owned by a namesake of the superuser runs as %s, want foreshadow_mirror_of_primary", who)
	}
	if caught := must(t, s, "SELECT who FROM trap JOIN pg_roles ON rolname = who WHERE rolsuper"); len(caught) > 0 {
		t.Errorf("a function of the primary's ran in the mirror as the superuser %s", caught)
	}
}
