package e2e

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

// digestOfFiles covers the names and the contents of the files below a directory.
func digestOfFiles(t *testing.T, dir string) string {
	t.Helper()
	hash := sha256.New()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		fmt.Fprintln(hash, path, len(content))
		hash.Write(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

func runScriptIn(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// The superuser owns the table, as in many small installations.
const backupSetupSQL = `CREATE TABLE orders (id int PRIMARY KEY, note text) TABLESPACE elsewhere;
	INSERT INTO orders SELECT i, 'note' FROM generate_series(1, 500) i;
	CREATE SUBSCRIPTION inherited CONNECTION 'host=/nonexistent' PUBLICATION p WITH (connect = false);
	ALTER SUBSCRIPTION inherited ENABLE;
	CREATE EXTENSION dblink;
	CREATE UNLOGGED TABLE sessions AS SELECT 1 AS id;
	CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''frozen''; END';
	CREATE EVENT TRIGGER frozen ON ddl_command_start WHEN TAG IN ('CREATE VIEW') EXECUTE FUNCTION refuse()`

func TestSnapshotIsTestedInIsolationAndLeftUnchanged(t *testing.T) {
	t.Parallel()
	server := pgtest.StartDetached(t, 5432)
	c := oneCommand{openDir(t)}
	tablespace := filepath.Join(server.Host, "tablespace")
	if err := server.MakeDir(tablespace); err != nil {
		t.Fatal(err)
	}
	runOnce(t, server.DSN("postgres"), "CREATE TABLESPACE elsewhere LOCATION '"+tablespace+"'")
	runOnce(t, server.DSN("postgres"), "CHECKPOINT")
	runOnce(t, server.DSN("postgres"), "CREATE DATABASE shop")
	runOnce(t, server.DSN("postgres"), "CREATE DATABASE other")
	runOnce(t, server.DSN("shop"), backupSetupSQL)
	test := func(backup, migration string, args ...string) *exec.Cmd {
		c.write(t, "migration.sql", migration)
		return c.command(t, append([]string{"test", "--backup", backup, "--migration=migration.sql"}, args...)...)
	}
	c.expect(t, test(server.Dir(), "SELECT"), 2, "a server is using")

	// The rows are only in the WAL. As on Debian, the configuration is not in the directory.
	if err := server.Kill(); err != nil {
		t.Fatal(err)
	}
	traces := filepath.Join(server.Host, "traces")
	runScriptIn(t, server.Dir(), fmt.Sprintf(`rm postgresql.conf pg_hba.conf pg_ident.conf; mkdir -m 777 %[1]s
		printf "%%s\n" "archive_mode = always" "archive_command = 'touch %[1]s/archived'" "data_directory = '$PWD'" \
		  "recovery_end_command = 'touch %[1]s/recovered'" "shared_preload_libraries = 'missing'" >> postgresql.auto.conf`, traces))
	before := digestOfFiles(t, server.Host)

	c.expect(t, test(server.Dir(), "SELECT"), 2, "several databases", "other, postgres, shop")
	kept := []string{"--database=shop", "--data-dir=kept"}
	c.expect(t, test(server.Dir(), "DELETE FROM orders WHERE id > 100", kept...), 1, "400 of 500 rows are deleted")
	c.expect(t, test(server.Dir(), "DELETE FROM sessions", kept...), 2, "a physical copy lacks its rows")
	c.expect(t, test(server.Dir(), "CREATE VIEW v AS TABLE orders", kept...), 1, "kept from an earlier run", "P0001")
	c.expect(t, test(server.Dir(), "SELECT dblink_connect('host="+server.Host+"')", kept...), 2, "42501", "reach another server")
	c.expect(t, test(server.Dir(), `CREATE TABLE added (); DO $$ BEGIN ASSERT current_setting('archive_mode') = 'off';
		ASSERT (SELECT count(subname) FROM pg_subscription) = 0; END $$`, kept...), 0, "pass: ")
	if digestOfFiles(t, server.Host) != before {
		t.Errorf("the files below %s have changed, want them as before the tests", server.Host)
	}

	archives := openDir(t)
	runScriptIn(t, server.Dir(), fmt.Sprintf(`tar -czf %[1]s/base.tar.gz --exclude='./pg_wal/*' --exclude='./pg_tblspc/*' .
		tar -cf %[1]s/pg_wal.tar -C pg_wal .; tar -cf %[1]s/$(ls pg_tblspc).tar -C %[2]s .`, archives, tablespace))
	c.expect(t, test(archives, "TRUNCATE orders", "--database=shop"), 1, "500 of 500 rows are deleted")

	runScriptIn(t, archives, "rm pg_wal.tar")
	c.expect(t, test(archives, "SELECT"), 2, "could not recover the backup", "needs its WAL")
	runScriptIn(t, server.Host, "mv tablespace unmounted")
	c.expect(t, test(server.Dir(), "SELECT"), 2, "which cannot be read")
	runScriptIn(t, server.Dir(), "echo 99 > PG_VERSION")
	c.expect(t, test(server.Dir(), "SELECT"), 2, "PostgreSQL 99, which is not installed")
	c.expect(t, test(filepath.Join(archives, "base.tar.gz"), "SELECT"), 2, "is not a data directory")
	c.expect(t, c.command(t, "test", "--dump", archives, "--migration=migration.sql"), 2, "--backup")
	c.expectNoTemporaryData(t)
}

func TestBackupNamesTheExtensionsThatTheHostLacks(t *testing.T) {
	t.Parallel()
	server := pgtest.StartDetached(t, 5432)
	c := oneCommand{openDir(t)}
	c.write(t, "migration.sql", "CREATE TABLE added ()")
	test := func() *exec.Cmd {
		return c.command(t, "test", "--backup", copyFiles(t, server), "--migration=migration.sql")
	}

	runOnce(t, server.DSN("postgres"), "CREATE EXTENSION citext; UPDATE pg_extension SET extname = 'exotic' WHERE extname = 'citext'")
	c.expect(t, test(), 0, "extensions that this host lacks", "exotic")
	runOnce(t, server.DSN("postgres"), "CREATE TABLE members (email citext)")
	c.expect(t, test(), 2, "the backup needs", "exotic", "Install them")
}

func TestRecoveryWritesToNoTablespaceOfTheOriginal(t *testing.T) {
	t.Parallel()
	server := pgtest.StartDetached(t, 5432)
	c := oneCommand{openDir(t)}
	c.write(t, "migration.sql", "SELECT")
	tablespace := filepath.Join(server.Host, "tablespace")
	if err := server.MakeDir(tablespace); err != nil {
		t.Fatal(err)
	}
	runOnce(t, server.DSN("postgres"), "CREATE TABLESPACE elsewhere LOCATION '"+tablespace+"'")
	runOnce(t, server.DSN("postgres"), "CREATE TABLE orders TABLESPACE elsewhere AS SELECT 1")
	if err := server.Kill(); err != nil {
		t.Fatal(err)
	}

	// As in a base backup that was begun earlier, only the WAL has the tablespace.
	runScriptIn(t, server.Dir(), "rm pg_tblspc/*")
	before := digestOfFiles(t, tablespace)
	c.expect(t, c.command(t, "test", "--backup", server.Dir(), "--migration=migration.sql"), 2, "creates a tablespace outside the copy")
	if digestOfFiles(t, tablespace) != before {
		t.Errorf("the files below %s have changed, want them as before the test", tablespace)
	}
}
