package report

import (
	"fmt"
	"strings"
	"testing"
)

// bigintDeclinesOrStops checks that the migration names the functions that it would break, and notices later changes.
func bigintDeclinesOrStops(t *testing.T, d *database) {
	d.psql(t, `CREATE TABLE t (id serial PRIMARY KEY, n int, pad text, day date, doc jsonb) WITH (fillfactor = 10);
		INSERT INTO t (pad) SELECT repeat('x', 900) FROM generate_series(1, 1100); SELECT setval('t_id_seq', 2100000000);
		CREATE TABLE audit (LIKE t); CREATE FUNCTION narrow(int) RETURNS int RETURN 1; ANALYZE t`)
	harmful := []string{
		"IF TG_TABLE_NAME LIKE 't%' THEN PERFORM narrow(NEW.id); END IF",
		"NEW.day := current_date + NEW.id",
		"NEW.day := (NEW.id % 7) + OLD.day",
		"DECLARE d date; BEGIN d := d - coalesce(NEW.id, 0); END",
		"PERFORM now()::date + 1 + NEW.id",
		"PERFORM NEW.doc -> NEW.id",
		"PERFORM int4range(1, 5) @> NEW.id",
		"PERFORM narrow(x.id) FROM audit a, t x",
		"PERFORM narrow(NEW.id)",
		"PERFORM pg_advisory_xact_lock(1, NEW.id)",
		"DECLARE k t.id%TYPE; BEGIN PERFORM narrow(k); END",
		"INSERT INTO audit VALUES (NEW.*)",
		"INSERT INTO audit SELECT * FROM t",
		"EXECUTE 'INSERT INTO audit SELECT ($1).*' USING NEW",
		"INSERT INTO public.t VALUES (1, 2)",
		"EXECUTE 'SELECT narrow($2)' USING NEW.n, NEW.id",
		"DECLARE a audit; BEGIN a := NEW; END",
		"DECLARE a audit%ROWTYPE; BEGIN SELECT * INTO STRICT a FROM t WHERE id = 1; END",
	}
	harmless := []string{
		"IF TG_TABLE_NAME = 'audit' THEN PERFORM narrow(NEW.id); END IF",
		"NEW.day := current_date + (NEW.id % 7)::int",
		"NEW.day := OLD.day + NEW.id * interval '1 day'; NEW.n := NEW.id + 1",
		"PERFORM narrow(a.id) FROM audit a JOIN t ON t.id = a.n",
		"PERFORM narrow((SELECT min(n) FROM t WHERE id = NEW.id))",
		"EXECUTE 'SELECT narrow($1), $2' USING NEW.n, NEW.id",
		"DECLARE a record; b t%ROWTYPE := OLD; BEGIN a := NEW; END",
		"PERFORM narrow(CAST(NEW.id AS int))",
		"IF ROW(NEW.*) IS DISTINCT FROM ROW(OLD.*) THEN NEW.pad := now(); END IF",
		"PERFORM narrow(NEW.n), pg_advisory_xact_lock(NEW.id)",
		"INSERT INTO audit (id, pad) VALUES (NEW.id, to_jsonb(NEW.*))",
		"DECLARE r t%ROWTYPE; BEGIN SELECT * INTO r FROM t WHERE id = 1; END",
	}
	for schema, bodies := range map[string][]string{"harmful": harmful, "harmless": harmless} {
		sql := "CREATE SCHEMA " + schema + ";"
		for i, body := range bodies {
			sql += fmt.Sprintf(`CREATE FUNCTION %s.f%d() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN %s; RETURN NEW; END$$;
				CREATE TRIGGER %[1]s%[2]d BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION %[1]s.f%[2]d();`, schema, i, body)
		}
		d.psql(t, sql)
	}
	d.psql(t, `CREATE FUNCTION harmful.ids() RETURNS TABLE (k int) LANGUAGE plpgsql
		AS 'BEGIN RETURN QUERY SELECT id FROM t; END'; CREATE TABLE harmful.versions (old t)`)
	fix := fixOf(t, d.read(t), "public.t.id")
	if want := len(harmful) + 2; strings.Count(fix, "harmful.") != want || strings.Contains(fix, "harmless") {
		t.Fatalf("got:\n%s\nwant only the %d harmful objects as obstacles", fix, want)
	}

	d.psql(t, "DROP SCHEMA harmful CASCADE")
	fix = fixOf(t, d.read(t), "public.t.id")
	swap := strings.Index(fix, "-- Switch to")
	application := d.Conn(t, d.name)
	for _, part := range []string{fix[:swap], fix[swap:]} {
		for object, definition := range map[string]string{
			"INDEX newer": "ON t (n, id)", "FUNCTION newer()": "RETURNS int LANGUAGE sql AS 'SELECT id FROM t'",
		} {
			d.stops(t, "CREATE "+object+" "+definition+";\n"+part, "public.newer")
			d.psql(t, "DROP "+object)
		}

		d.psql(t, part)
		if _, err := application.Exec(t.Context(), "UPDATE t SET n = 1 WHERE id = 1"); err != nil {
			t.Errorf("write in an open session: %v", err)
		}
	}
}

func bigintStopsBeforeItsFirstChange(t *testing.T, d *database) {
	d.RewriteLimit = 0
	for want, obstacle := range map[string]string{
		"must be owner of s.child": "CREATE TABLE child (t int REFERENCES t)",
		"subscribers must be prepared": "CREATE PUBLICATION feed FOR TABLE t; " +
			"SELECT pg_create_logical_replication_slot('feed', 'pgoutput')",
		"row security hides":           "ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
		"violate constraint positive":  "ALTER TABLE t ADD CONSTRAINT positive CHECK (n > 0) NOT VALID",
		"v: function chr(bigint)":      "SET ROLE nobody; CREATE VIEW v AS SELECT chr(id) FROM t",
		"date + bigint":                "CREATE INDEX ON t ((date '2000-01-01' + id))",
		"without a replica identity":   "ALTER TABLE t REPLICA IDENTITY NOTHING; CREATE PUBLICATION p FOR TABLE t",
		"may not suspend the triggers": "CREATE TRIGGER x BEFORE UPDATE ON t EXECUTE FUNCTION suppress_redundant_updates_trigger()",
	} {
		d.psql(t, `DROP SCHEMA IF EXISTS s CASCADE; CREATE SCHEMA s AUTHORIZATION nobody; SET search_path = s;
			CREATE TABLE t (id serial PRIMARY KEY, n int); ALTER TABLE t OWNER TO nobody; INSERT INTO t (n) VALUES (0);
			SELECT setval('t_id_seq', 2100000000);
			SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;`+obstacle)
		d.stops(t, "SET ROLE nobody;\n"+fixOf(t, d.read(t), "s.t.id"), want)
		if !d.isTrue(t, "SELECT relnatts = 2 FROM pg_class WHERE oid = 's.t'::regclass") {
			t.Errorf("%s: got a new column, want none", obstacle)
		}
	}
}

func bigintFollowsUndeclaredReferences(t *testing.T, d *database) {
	d.psql(t, `CREATE TABLE users (id serial PRIMARY KEY, parent_id int); SELECT setval('users_id_seq', 2100000000);
		CREATE TABLE notes (author_id int, last_user_id int, target_id int, target_type text,
			item_id int, item_type text, seen int, likes int);
		INSERT INTO notes SELECT 1, 1, 1, 'User', 1, 'Post', 2099999999, 3 FROM generate_series(1, 5); ANALYZE notes;
		CREATE TABLE hashed (user_id int REFERENCES users) PARTITION BY HASH (user_id);
		CREATE TABLE hashed_0 PARTITION OF hashed FOR VALUES WITH (MODULUS 1, REMAINDER 0)`)
	fix := fixOf(t, d.read(t), "public.users.id")
	d.psql(t, fix)

	got := fmt.Sprint(d.Query(t, d.name, "SELECT column_name FROM information_schema.columns "+
		"WHERE table_name IN ('users', 'notes') AND data_type = 'integer' ORDER BY 1"))
	if want := "[[item_id] [likes] [seen]]"; got != want {
		t.Errorf("integer columns = %s, want %s", got, want)
	}
	for column, want := range map[string]bool{"notes.item_id": true, "notes.seen": true, "hashed.user_id": true, "likes": false} {
		if got := strings.Contains(fix, column); got != want {
			t.Errorf("the script names %s: got %v, want %v", column, got, want)
		}
	}
	d.expect(t, "key_reference public.users.id")
}
