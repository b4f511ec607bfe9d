package migrations

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/sqlerr"
)

func TestChangesetsThatLiquibaseWouldRunArePending(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for name, changesets := range map[string]string{
		"1.sql": "--changeset ann:1\nSELECT 1;\n--changeset ann:view runOnChange:true\nSELECT 2;\n",
		"2.sql": "--changeset ann:1\nSELECT 3;\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("--liquibase formatted sql\n"+changesets), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	files, err := Read(dir, "", ledger.Entry{Key: "ann:1"}, ledger.Entry{Key: "ann:view"})
	var got []string
	for _, f := range files {
		got = append(got, filepath.Base(f.Path)+" "+f.id)
	}
	if want := []string{"1.sql ann:view", "2.sql ann:1"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("pending changesets = %q (%v), want %q", got, err, want)
	}
}

func TestMigrationWithAnAppliedVersionIsNotSkipped(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, name := range []string{"5_applied.sql", "5_new.sql"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("SELECT 1"), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := Read(dir, "", ledger.Entry{Key: "5"}); sqlerr.Code(err) != sqlerr.InvalidParameterValue {
		t.Errorf("with a ledger of versions: got %v, want a refusal", err)
	}
	if files, err := Read(dir, "", ledger.Entry{Key: "5_applied.sql"}); err != nil || len(files) != 1 {
		t.Errorf("with a ledger of names: got %v, %v, want the new migration", files, err)
	}
}
