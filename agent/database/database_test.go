package database

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/pgtest"
)

func TestEachDatabaseHasItsOwnDirectoryAndSlot(t *testing.T) {
	t.Parallel()
	s := &config.Settings{Source: config.Source{DSN: "dbname=shop", Slot: "foreshadow"}, Server: config.Server{DataDir: "/data"}}
	if databaseDir(s, "shop") != "/data" || SlotName(s, "shop") != "foreshadow" {
		t.Errorf("directory and slot of the first database = %s, %s; want /data, foreshadow",
			databaseDir(s, "shop"), SlotName(s, "shop"))
	}
	seen := map[string]string{}
	for _, name := range []string{"billing", "Billing", "a-b", "a_b", "..", ".", "a/b", strings.Repeat("x", 63), strings.Repeat("x", 62) + "y", "größe"} {
		dir, slot := databaseDir(s, name), SlotName(s, name)
		if got := databaseOf(dir); got != name || strings.Count(dir, "/") != 3 {
			t.Errorf("the folder %s of %q stands for %q", dir, name, got)
		}
		if len(slot) > 63 || notInSlots.MatchString(slot) {
			t.Errorf("slot name = %q, want at most 63 valid characters", slot)
		}
		for _, v := range []string{dir, slot} {
			if seen[v] != "" {
				t.Errorf("%q and %q both have %s", name, seen[v], v)
			}
			seen[v] = name
		}
	}
}

func TestDroppedDatabaseDoesNotDelaySwitchover(t *testing.T) {
	t.Parallel()
	s := &config.Settings{}
	s.Source.DSN, s.Source.Slot = "dbname=shop", "foreshadow"
	ds := &Set{o: Options{Settings: s}, all: []*Database{{Name: "shop"}, {Name: "dropped"}, {Name: "billing"}}}
	ds.all[1].inactive.Store(true)
	want := []string{"shop", "billing"}
	if got := ds.Captured(); !slices.Equal(got, want) {
		t.Errorf("Captured() = %v, want %v", got, want)
	}
	s.Source.Databases = []string{"shop", "billing"}
	slices.Reverse(want) // by name
	if got := KnownNames(s); !slices.Equal(got, want) {
		t.Errorf("before the databases are open: %v; want %v", got, want)
	}
}

func TestOnlyAgentWithHistoryStartsWithoutObjectStorage(t *testing.T) {
	t.Parallel()
	addr := pgtest.FreeAddress(t)
	s, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	s.Source.DSN, s.Source.Databases, s.Server.DataDir = "host=db1 dbname=shop", []string{"all"}, t.TempDir()
	s.Storage.URL, s.Storage.Endpoint = "s3://backups", "http://"+addr
	log := slog.New(slog.DiscardHandler)
	if err := Restore(t.Context(), s, log); err == nil {
		t.Error("a new agent does not say that its history may be elsewhere")
	}

	shadow := filepath.Join(s.Server.DataDir, "shadow")
	if err := os.MkdirAll(shadow, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(shadow, "shadow.duckdb"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Restore(t.Context(), s, log); err != nil {
		t.Error(err)
	}
}

func TestConnectionsUseLastOutputOfPasswordCommand(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	token := filepath.Join(dir, "token")
	s, err := config.Default()
	if err != nil {
		t.Fatal(err)
	}
	s.Source.DSN, s.Server.DataDir = "host=db1 dbname=shop", filepath.Join(dir, "data")
	s.Source.PasswordCommand = "cat '" + token + "'"
	log := slog.New(slog.DiscardHandler)
	if err := OpenPassword(s, log); err == nil || !strings.Contains(err.Error(), "No such file") {
		t.Errorf("a command that fails: %v; want a mention of %q", err, "No such file")
	}

	dsn := ""
	for _, password := range []string{"first", "second"} {
		if err := os.WriteFile(token, []byte(password+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if dsn == "" {
			err = OpenPassword(s, log)
		} else {
			err = renewPassword(t.Context(), s.Source)
		}
		if err != nil {
			t.Fatal(err)
		}

		if dsn == "" {
			if dsn, err = SourceDSN(s.Source); err != nil {
				t.Fatal(err)
			}
		}
		if c, err := conninfo.Parse(dsn); err != nil || c.Password != password {
			t.Errorf("%s: the password is not %s", dsn, password)
		}
	}

	if err := os.Remove(token); err != nil {
		t.Fatal(err)
	}
	if err := renewPassword(t.Context(), s.Source); err == nil {
		t.Error("no error from a command that fails")
	}
	if err := OpenPassword(s, log); err != nil {
		t.Errorf("the next start, with the last password: %v", err)
	}
	if c, err := conninfo.Parse(dsn); err != nil || c.Password != "second" {
		t.Error("the last password is gone")
	}
}
