package ingest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
)

// The cases of changes of the schema.
var ddlCases = map[string]func(*stage){
	"within": ddlWithin, "defaults": addedDefaults, "lost default": lostDefault, "domain default": domainDefault, "renames": renames, "schemas": schemas,
	"rewrites": rewrites, "again": droppedAndAdded, "enum": enums, "made": tablesMade, "generated": generated, "logged": logged, "relabeled": relabeled, "composites": composites,
	"reused": reused,
}

// relabeled gives values another text in the catalog: labels of an enum, in values of other types too, and names of
// objects. One transaction began before.
func relabeled(s *stage) {
	s.setUp(`CREATE TYPE lbm AS ENUM ('calm', 'hapy'); CREATE TYPE lbp AS (a text, m lbm); CREATE DOMAIN lbd AS lbm; CREATE TABLE lba (id int); CREATE DOMAIN lbt AS regtype; CREATE TABLE lbl (id int PRIMARY KEY, m lbm, l lbm[], p lbp, d lbd[], c regclass, t lbt DEFAULT 'lba');
		INSERT INTO lbl VALUES (1, 'hapy', '{hapy,calm}', '(hapy,hapy)', '{hapy}', 'lba'), (2, 'calm', NULL, NULL, NULL, 'pg_class'); CREATE TABLE lbw (m lbm, n int); ALTER TABLE lbw REPLICA IDENTITY FULL;
		INSERT INTO lbw VALUES ('hapy', 1), ('hapy', 2), ('calm', 3)`, "lbl", "lbw")
	older := s.pg.Conn(s.t, "postgres")
	if _, err := older.Exec(s.t.Context(), "BEGIN; INSERT INTO lbl VALUES (3, 'hapy', '{hapy}', '(x,hapy)', NULL, 'lba')"); err != nil {
		s.t.Fatal(err)
	}
	s.pg.Exec(s.t, "postgres", "ALTER TYPE lbm RENAME VALUE 'hapy' TO 'so, happy'; ALTER TABLE lba RENAME TO lbb; UPDATE lbw SET n = n + 10 WHERE n = 1")
	if _, err := older.Exec(s.t.Context(), "COMMIT"); err != nil {
		s.t.Fatal(err)
	}
	s.do("INSERT INTO lbl VALUES (4, 'so, happy', NULL, NULL, NULL, 'lbb'); DELETE FROM lbw WHERE n = 2")
	s.past = nil // it is shown with the names of today
	s.do("UPDATE lbl SET id = id + 10")
}

// reused gives the old text of a label, and the name of a dropped table, to new ones: later, at once, and while a
// transaction is open that wrote the old one.
func reused(s *stage) {
	s.setUp(`CREATE TYPE rum AS ENUM ('a', 'b', 'c', 'd'); CREATE TABLE rux (id int); CREATE TABLE rul (id int PRIMARY KEY, m rum, l rum[]); CREATE TABLE ruc (id int PRIMARY KEY, c regclass);
		INSERT INTO rul VALUES (1, 'a', '{a,b,c,d}'); INSERT INTO ruc VALUES (1, 'rux')`, "rul", "ruc")
	s.gaps = true
	s.do("ALTER TYPE rum RENAME VALUE 'a' TO 'old a'; DROP TABLE rux")
	s.do("ALTER TYPE rum ADD VALUE 'a'; CREATE TABLE rux (id int)", "INSERT INTO rul VALUES (2, 'a', '{a}'); INSERT INTO ruc VALUES (2, 'rux')")
	s.do("INSERT INTO rul VALUES (3, 'a', '{a}'); INSERT INTO ruc VALUES (3, 'rux')")
	s.do("ALTER TYPE rum RENAME VALUE 'b' TO 'old b'; ALTER TYPE rum ADD VALUE 'b'", "INSERT INTO rul VALUES (4, 'b', '{b}')")
	s.do("ALTER TYPE rum RENAME VALUE 'a' TO 'x'; ALTER TYPE rum RENAME VALUE 'b' TO 'a'; INSERT INTO rul VALUES (-1, 'a'); ALTER TYPE rum RENAME VALUE 'a' TO 'y'")
	older := s.pg.Conn(s.t, "postgres")
	for i, label := range []string{"c", "d"} { // the second transaction is so large that it is streamed before its commit
		if _, err := older.Exec(s.t.Context(), fmt.Sprintf("BEGIN; INSERT INTO rul SELECT g, '%s' FROM generate_series(%d, %d) g", label, 5+i, 5+i*2000)); err != nil {
			s.t.Fatal(err)
		}
		s.do(fmt.Sprintf("ALTER TYPE rum RENAME VALUE '%[1]s' TO 'old %[1]s'; ALTER TYPE rum ADD VALUE '%[1]s'", label))
		if _, err := older.Exec(s.t.Context(), "COMMIT"); err != nil {
			s.t.Fatal(err)
		}
		s.do()
	}
	s.past = nil // it is shown with the names of today
}

// composites adds, drops and renames attributes of types that columns have, one of them a table's row type.
func composites(s *stage) {
	s.setUp(`CREATE TYPE cmp AS (street text, n int); CREATE TABLE cmt (id int PRIMARY KEY, a text); CREATE TABLE cmv (id int PRIMARY KEY, p cmp, l cmp[], r cmt);
		INSERT INTO cmv SELECT g, ('s, ' || g, g)::cmp, ARRAY[('x', g)::cmp, NULL], (g, 'a')::cmt FROM generate_series(1, 5) g`, "cmv")
	s.do("ALTER TYPE cmp ADD ATTRIBUTE zip text, DROP ATTRIBUTE n; ALTER TYPE cmp RENAME ATTRIBUTE street TO road; ALTER TABLE cmt ADD b int")
	s.past = nil // it is shown with the attributes of today
	s.do("INSERT INTO cmv VALUES (6, ('new', '12'), NULL, (1, 'a', 2)::cmt); UPDATE cmv SET p.zip = '7' WHERE id = 2", "ALTER TYPE cmp DROP ATTRIBUTE road; ALTER TABLE cmt DROP a")
	s.do("ALTER TYPE cmp DROP ATTRIBUTE zip, ADD ATTRIBUTE code text; UPDATE cmv SET p.code = 'kept'")
	older := s.pg.Conn(s.t, "postgres")
	if _, err := older.Exec(s.t.Context(), "BEGIN; INSERT INTO cmv (id, p) VALUES (7, ROW('open'))"); err != nil {
		s.t.Fatal(err)
	}
	s.do("ALTER TYPE cmp ADD ATTRIBUTE more int")
	if _, err := older.Exec(s.t.Context(), "COMMIT"); err != nil {
		s.t.Fatal(err)
	}
	s.past = nil
	s.do("UPDATE cmv SET id = id + 10")
}

// ddlWithin changes columns in transactions with changes before and after, kept and rolled back, small and streamed.
func ddlWithin(s *stage) {
	s.setUp("CREATE TABLE ddw (id int PRIMARY KEY, a text, n int); INSERT INTO ddw SELECT g, 'a' || g, g FROM generate_series(1, 10) g", "ddw")
	for i, rows := range []int{5, 2000} {
		row := func(n int, cols, vals string) string {
			return fmt.Sprintf("INSERT INTO ddw (id%s) SELECT %d + g%s FROM generate_series(1, %d) g; ", cols, i*1_000_000+n*10_000, vals, rows)
		}
		s.do("BEGIN; " + row(1, ", a", ", repeat('x', 100)") + "ALTER TABLE ddw ADD b int DEFAULT 5; UPDATE ddw SET b = 6 WHERE id % 2 = 0; " + row(2, ", b", ", g") + "ALTER TABLE ddw DROP COLUMN n; " + row(3, ", a", ", 'y'") + "COMMIT")
		s.do("BEGIN; UPDATE ddw SET b = 7; ALTER TABLE ddw ADD c int DEFAULT 1; "+row(4, ", c", ", g")+"ROLLBACK", "UPDATE ddw SET b = 8 WHERE id % 5 = 0")
		s.do("BEGIN; " + row(5, ", a", ", repeat('z', 100)") + "SAVEPOINT s; ALTER TABLE ddw ADD c text DEFAULT 'c'; ALTER TABLE ddw DROP COLUMN b; " + row(6, ", c", ", g") + "ROLLBACK TO s; " + row(7, ", b", ", g") + "ALTER TABLE ddw ADD c int DEFAULT 3; UPDATE ddw SET c = 4 WHERE id % 7 = 0; COMMIT")
		s.do("ALTER TABLE ddw DROP COLUMN b, DROP COLUMN c; ALTER TABLE ddw ADD n int")
	}
}

// addedDefaults adds columns whose older rows hold a constant, or a value that was computed for each.
func addedDefaults(s *stage) {
	s.setUp("CREATE TABLE adf (id int PRIMARY KEY); INSERT INTO adf SELECT generate_series(1, 5)", "adf")
	for i, def := range []string{"int[] DEFAULT '[2:3]={1,NULL}'", "text DEFAULT E'a,b\"\\\\{}\\n'", "numeric DEFAULT 'NaN'", "numeric(5,2) DEFAULT 1.5", "numeric(5,2) DEFAULT 'NaN'", "timestamptz DEFAULT '294276-01-01 UTC'", "bytea DEFAULT '\\x00ff'",
		"timestamptz DEFAULT now()", "float8 DEFAULT random()", "int GENERATED BY DEFAULT AS IDENTITY", "serial", "jsonb DEFAULT '{\"a\": [1, null]}'", "char(3) DEFAULT 'a'", "boolean DEFAULT true", "int DEFAULT NULL", "uuid DEFAULT gen_random_uuid() NOT NULL"} {
		s.do(fmt.Sprintf("ALTER TABLE adf ADD c%d %s", i, def), fmt.Sprintf("INSERT INTO adf (id) VALUES (%d)", 100+i))
	}
	s.do("UPDATE adf SET c0 = NULL WHERE id % 2 = 0; ALTER TABLE adf ALTER c1 SET DEFAULT 'other', ALTER c3 DROP DEFAULT; INSERT INTO adf (id) VALUES (200)")
}

// lostDefault takes the default away again and rewrites the table before anybody has looked: then nothing tells what
// older rows hold but a copy.
func lostDefault(s *stage) {
	s.setUp("CREATE TABLE ldf (id int PRIMARY KEY); INSERT INTO ldf SELECT generate_series(1, 5)", "ldf")
	s.gaps = true
	s.do("ALTER TABLE ldf ADD a int DEFAULT 7; ALTER TABLE ldf ALTER a DROP DEFAULT; ALTER TABLE ldf ADD b float8 DEFAULT random(); INSERT INTO ldf VALUES (6, 8, 1)")
	s.do("VACUUM FULL ldf", "ALTER TABLE ldf ADD c int; UPDATE ldf SET c = 1 WHERE id = 1")
	s.do("BEGIN; ALTER TABLE ldf ADD d int DEFAULT 9; ALTER TABLE ldf ALTER d DROP DEFAULT; ALTER TABLE ldf ALTER id TYPE bigint; ALTER TABLE ldf ALTER id TYPE int; COMMIT", "UPDATE ldf SET c = 2 WHERE id = 2")
}

// domainDefault adds columns whose default is their type's.
func domainDefault(s *stage) {
	s.setUp("CREATE DOMAIN dod AS int DEFAULT 5; CREATE DOMAIN dod2 AS dod CHECK (value > 0); CREATE DOMAIN dod3 AS numeric(6,2)[]; CREATE TABLE dof (id int PRIMARY KEY); INSERT INTO dof SELECT generate_series(1, 5)", "dof")
	s.do("ALTER TABLE dof ADD a dod", "INSERT INTO dof VALUES (6, 7)")
	s.do("ALTER TABLE dof ADD b dod2; ALTER TABLE dof ADD c dod3 DEFAULT '{1.5,NULL}'; UPDATE dof SET a = NULL WHERE id = 2")
}

// renames renames columns and tables, also so that names change places, and with changes in between.
func renames(s *stage) {
	s.setUp("CREATE TABLE ren (id int PRIMARY KEY, a text, b text); CREATE TABLE ren2 (id int PRIMARY KEY, a text, b text); INSERT INTO ren SELECT g, 'a' || g, 'b' || g FROM generate_series(1, 5) g; INSERT INTO ren2 VALUES (1, 'other', 'o')", "ren", "ren2")
	s.do("ALTER TABLE ren RENAME a TO x; UPDATE ren SET x = 'new' WHERE id = 1", "ALTER TABLE ren RENAME x TO a")
	s.do("BEGIN; ALTER TABLE ren RENAME a TO t; ALTER TABLE ren RENAME b TO a; ALTER TABLE ren RENAME t TO b; INSERT INTO ren (id, a, b) VALUES (6, 'now a', 'now b'); COMMIT", "UPDATE ren SET a = a || '!'")
	s.do("BEGIN; UPDATE ren SET a = 'before' WHERE id = 2; ALTER TABLE ren RENAME TO tmp; ALTER TABLE ren2 RENAME TO ren; ALTER TABLE tmp RENAME TO ren2; INSERT INTO ren VALUES (7, 'in the other', ''); UPDATE ren2 SET b = 'after' WHERE id = 3; COMMIT",
		"DELETE FROM ren2 WHERE id = 4")
	s.do("ALTER TABLE ren RENAME TO \"Odd \"\"name\"\"\"; INSERT INTO \"Odd \"\"name\"\"\" VALUES (8, 'x', 'y'); ALTER TABLE \"Odd \"\"name\"\"\" RENAME TO ren")
}

// schemas moves a table between schemas and renames the schema, which the stream does not tell.
func schemas(s *stage) {
	s.setUp("CREATE SCHEMA sch1; CREATE TABLE sch (id int PRIMARY KEY, v text); INSERT INTO sch VALUES (1, 'a')", "sch")
	oid := s.oid("sch")
	named := func(want string) {
		s.catchUp()
		pacetest.Eventually(s.t, "the table is called "+want, func() bool {
			rels, err := s.store.Relations(s.t.Context())
			return err == nil && slices.ContainsFunc(rels, func(r change.Relation) bool { return r.OID == oid && r.Schema+"."+r.Name == want })
		})
	}

	s.do("ALTER TABLE sch SET SCHEMA sch1; INSERT INTO sch1.sch VALUES (2, 'b'); ALTER TABLE sch1.sch SET SCHEMA public")
	s.query("ALTER TABLE sch SET SCHEMA sch1")
	named("sch1.sch")
	s.query("INSERT INTO sch1.sch VALUES (3, 'c')")
	s.query("ALTER SCHEMA sch1 RENAME TO sch2")
	named("sch2.sch")
	s.query("INSERT INTO sch2.sch VALUES (4, 'd')")
	s.query("UPDATE sch2.sch SET v = 'e' WHERE id = 1")
	named("sch2.sch")
	if got := s.log("relation", "after->>'v' IN ('d', 'e') AND relation LIKE '%.sch'"); len(got) != 2 || got[0] != "sch2.sch" || got[1] != got[0] {
		s.t.Errorf("the log names the table %q, want sch2.sch twice", got)
	}
	s.do("ALTER TABLE sch2.sch SET SCHEMA public; DELETE FROM sch WHERE id = 2")
}

// rewrites changes columns' types; the past stays readable in the old shape's versions.
func rewrites(s *stage) {
	s.setUp("CREATE TABLE rew (id int PRIMARY KEY, v int, d date, w varchar(10)); INSERT INTO rew SELECT g, g, '2026-01-01', 'w' FROM generate_series(1, 5) g", "rew")
	s.do("UPDATE rew SET v = v * 10")
	before, want := s.past[len(s.past)-1].at, s.primary("rew")
	s.do("UPDATE rew SET v = -v; ALTER TABLE rew ALTER v TYPE bigint USING v * 1000; UPDATE rew SET v = v + 1 WHERE id = 1", "UPDATE rew SET v = 9 WHERE id = 2")
	if got, err := s.shadowed(s.oid("rew"), before); err != nil || differ(got, want) != "" {
		s.t.Errorf("before the column's type was changed: %v %s", err, differ(got, want))
	}
	s.do("ALTER TABLE rew ALTER d TYPE timestamptz, ALTER w TYPE text, ALTER v TYPE text USING 'v' || v", "UPDATE rew SET w = 'long enough for more than ten' WHERE id = 3")
	if got, err := s.shadowed(s.oid("rew"), before); err != nil || differ(got, []string{"1|10|2026-01-01 00:00:00+00|w", "2|20|2026-01-01 00:00:00+00|w", "3|30|2026-01-01 00:00:00+00|w", "4|40|2026-01-01 00:00:00+00|w", "5|50|2026-01-01 00:00:00+00|w"}) != "" {
		s.t.Errorf("before the columns' types were changed: %v %q; want the old values in the new types", err, got)
	}
	s.do("ALTER TABLE rew ALTER id TYPE int USING id * 10", "UPDATE rew SET w = 'x' WHERE id = 10") // no other type: only the catalog tells
	s.do("UPDATE rew SET w = 'before' WHERE id = 20; ALTER TABLE rew ALTER id TYPE int USING id + 1; INSERT INTO rew VALUES (22, 'x', now(), 'y')")
	s.do("ALTER TABLE rew ALTER w TYPE varchar(40); ALTER TABLE rew ALTER w TYPE varchar(50)", "INSERT INTO rew VALUES (6, 'x', now(), 'y')")
}

// droppedAndAdded drops columns and tables and makes new ones of the same name.
func droppedAndAdded(s *stage) {
	s.setUp("CREATE TABLE agn (id int PRIMARY KEY, a text); INSERT INTO agn SELECT g, 'old' FROM generate_series(1, 3) g", "agn")
	s.do("ALTER TABLE agn DROP a; ALTER TABLE agn ADD a text", "INSERT INTO agn VALUES (4, 'new')")
	s.do("BEGIN; UPDATE agn SET a = 'x'; ALTER TABLE agn DROP a; ALTER TABLE agn ADD a text DEFAULT 'y'; INSERT INTO agn VALUES (5, 'z'); COMMIT")
	old, at, want := s.oid("agn"), s.past[len(s.past)-1].at, s.primary("agn")
	s.do("DELETE FROM agn WHERE id = 5")
	s.past = nil
	s.do("BEGIN; INSERT INTO agn VALUES (6, 'lost'); DROP TABLE agn; CREATE TABLE agn (a text, id int PRIMARY KEY); INSERT INTO agn VALUES ('fresh', 1); COMMIT", "INSERT INTO agn VALUES ('more', 2)")
	s.do("DROP TABLE agn", "CREATE TABLE agn (id int PRIMARY KEY, b int)", "INSERT INTO agn VALUES (1, 2)")
	pacetest.Eventually(s.t, "the dropped table's past can be read", func() bool {
		got, err := s.shadowed(old, at)
		return err == nil && differ(got, want) == ""
	})
}

// enums adds a value to an enumeration and uses it.
func enums(s *stage) {
	s.setUp("CREATE TYPE enu_t AS ENUM ('b', 'c'); CREATE TABLE enu (id int PRIMARY KEY, e enu_t, a enu_t[]); INSERT INTO enu VALUES (1, 'b', '{c,b}')", "enu")
	s.do("ALTER TYPE enu_t ADD VALUE 'a' BEFORE 'b'", "INSERT INTO enu VALUES (2, 'a', '{a,b}')", "UPDATE enu SET e = 'a' WHERE id = 1")
	s.do("ALTER TYPE enu_t RENAME VALUE 'c' TO 'd'", "INSERT INTO enu VALUES (3, 'd', '{d}'); UPDATE enu SET a = '{d,b}' WHERE id = 1")
	s.gaps = true // labels that have another text for a moment only
	s.do("ALTER TYPE enu_t RENAME VALUE 'd' TO 'z'; INSERT INTO enu VALUES (4, 'z', '{z}'); ALTER TYPE enu_t RENAME VALUE 'z' TO 'd'")
	const exchange = "ALTER TYPE enu_t RENAME VALUE 'a' TO 'z'; ALTER TYPE enu_t RENAME VALUE 'b' TO 'a'; ALTER TYPE enu_t RENAME VALUE 'z' TO 'b'; "
	s.do(exchange + "INSERT INTO enu VALUES (5, 'a', '{b}'); " + exchange)
}

// tablesMade makes tables in every way, with their first rows.
func tablesMade(s *stage) {
	s.setUp("CREATE TABLE tma (id int PRIMARY KEY); INSERT INTO tma VALUES (1)", "tma")
	s.tables = append(s.tables, "tmb", "tmc", "tmd", "tme")
	s.gaps = true
	s.do("CREATE TABLE tmb AS SELECT g AS id, 'b' || g AS v FROM generate_series(1, 2000) g; INSERT INTO tmb VALUES (0, 'more')", "SELECT id, 'c' AS v INTO tmc FROM tma",
		"BEGIN; INSERT INTO tma VALUES (2); CREATE TABLE tmd (id int PRIMARY KEY, v text); INSERT INTO tmd SELECT g, repeat('d', 100) FROM generate_series(1, 2000) g; UPDATE tmd SET v = 'e' WHERE id < 10; INSERT INTO tma VALUES (3); COMMIT",
		"CREATE TABLE tme (LIKE tmd INCLUDING ALL); INSERT INTO tme SELECT * FROM tmd")
	s.do("DELETE FROM tmd WHERE id > 5; INSERT INTO tmc VALUES (9, 'z'); ALTER TABLE tmb REPLICA IDENTITY FULL", "UPDATE tmb SET v = 'u' WHERE id = 5")
}

// generated has columns that PostgreSQL computes: those that are stored are not in the stream, identities are.
func generated(s *stage) {
	s.setUp("CREATE TABLE gen (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, a int, twice int GENERATED ALWAYS AS (a * 2) STORED, z text); INSERT INTO gen (a, z) VALUES (1, 'x'), (2, 'y')", "gen")
	s.do("INSERT INTO gen (a, z) VALUES (3, 'z'); UPDATE gen SET a = 5 WHERE id = 1", "ALTER TABLE gen ALTER twice DROP EXPRESSION", "UPDATE gen SET twice = 7 WHERE id = 2; INSERT INTO gen (a, twice, z) VALUES (4, 4, 'w')")
	s.do("ALTER TABLE gen ADD more int GENERATED ALWAYS AS (a + 1) STORED, ADD last text DEFAULT 'l'; UPDATE gen SET a = 8 WHERE id = 3")
}

// logged turns a table that is not in the log into one that is.
func logged(s *stage) {
	s.setUp("CREATE UNLOGGED TABLE ulg (id int PRIMARY KEY, v text); INSERT INTO ulg VALUES (1, 'before')")
	s.tables = append(s.tables, "ulg")
	s.do("ALTER TABLE ulg SET LOGGED", "INSERT INTO ulg VALUES (2, 'after'); UPDATE ulg SET v = 'u' WHERE id = 1")
	s.past = nil // which begins again with the table
	s.pg.Exec(s.t, "postgres", "ALTER PUBLICATION foreshadow DROP TABLE ulg; ALTER TABLE ulg SET UNLOGGED")
	s.do("INSERT INTO ulg VALUES (3, 'unseen')", "ALTER TABLE ulg SET LOGGED; DELETE FROM ulg WHERE id = 1")
}

func TestTableWithoutColumnsIsLeftOutUntilItHasOne(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", `CREATE TABLE bare (); INSERT INTO bare DEFAULT VALUES; CREATE TABLE made (a int GENERATED ALWAYS AS (1) STORED);
		CREATE TABLE beside (id int PRIMARY KEY)`)
	a := run(t, pg, t.TempDir())
	left := func(names ...string) {
		t.Helper()
		for _, name := range names {
			pacetest.Eventually(t, name+" is left out", func() bool { return strings.Contains(a.in.Status().LeftOut, "public."+name+" (it has no columns)") })
		}
		pg.Exec(t, "postgres", "INSERT INTO beside SELECT count(*) FROM beside")
		a.catchUp()
		a.awaitEqual("beside")
	}

	left("bare", "made")
	pg.Exec(t, "postgres", "INSERT INTO bare DEFAULT VALUES; ALTER TABLE bare ADD COLUMN id int DEFAULT 7; INSERT INTO bare VALUES (8)")
	a.catchUp()
	pacetest.Eventually(t, "the table is copied", func() bool { return !strings.Contains(a.in.Status().LeftOut, "bare") && len(a.store.Unsynced()) == 0 })
	pg.Exec(t, "postgres", "INSERT INTO bare VALUES (9)")
	a.catchUp()
	a.awaitEqual("bare")
	then := a.catchUp()
	rows, oid := a.primary("bare"), a.oid("bare")
	pg.Exec(t, "postgres", "INSERT INTO bare VALUES (10)")
	a.catchUp() // the row shows that the table had its column until then; what is decoded after the column is gone shows nothing
	pg.Exec(t, "postgres", "ALTER TABLE bare DROP COLUMN id; INSERT INTO bare DEFAULT VALUES")
	left("bare")
	if got, err := a.shadowed(oid, then); err != nil || differ(got, rows) != "" {
		t.Errorf("as of the time when it had a column: %q, %v", got, err)
	}
	if _, err := a.shadowed(oid, a.catchUp()); err == nil || !strings.Contains(err.Error(), `no history for table "bare" after`) {
		t.Errorf("as of a time when it has none: %v", err)
	}
	a.checkNoGaps()
}
