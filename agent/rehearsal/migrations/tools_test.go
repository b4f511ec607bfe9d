package migrations

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// texts are those of files, by path.
type texts map[string]string

func TestDirectoryIsReadAsItsToolWouldOrRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files texts
		after string
		want  string // the script in one line, or a part of the error
	}{
		"changesets": {texts{"a.sql": "--liquibase formatted sql\n--property name:t value:orders\n" +
			"--changeset ann:1\nDROP TABLE ${t};\n--rollback SELECT 1\n--changeset ann:2 runInTransaction:false\n" +
			"DROP TABLE b;\n--changeset ann:3 dbms:oracle\nDROP TABLE c;\n" +
			"--changeset ann:4 endDelimiter:/\nDROP TABLE d/\n"},
			"", "BEGIN; DROP TABLE orders; ; COMMIT ; DROP TABLE b; ; COMMIT ; BEGIN; DROP TABLE d; ; COMMIT ;"},
		"the last changeset": {texts{"a.sql": "--liquibase formatted sql\n--changeset ann:1\nDROP TABLE a;\n" +
			"--changeset ann:2\nDROP TABLE b;"}, "ann:1", "DROP TABLE b;"},
		"a changelog": {texts{"1.sql": "DROP TABLE a", "2.sql": "DROP TABLE b", "3.sql": "DROP TABLE c",
			"master.xml": `<databaseChangeLog><include file="db/2.sql"/><include file="1.sql"/></databaseChangeLog>`},
			"", "db/2.sql, which is not in the directory"},
		"its order": {texts{"x/1.sql": "DROP TABLE a", "x/2.sql": "DROP TABLE b", "3.sql": "DROP TABLE c",
			"master.yml": "databaseChangeLog:\n  - include:\n      file: 3.sql\n  - includeAll:\n      path: x/\n"}, "3.sql",
			"BEGIN; DROP TABLE a ; COMMIT ; BEGIN; DROP TABLE b ; COMMIT ;"},
		"changes that are no SQL": {texts{"1.sql": "DROP TABLE a", "master.xml": "<databaseChangeLog><changeSet/>"},
			"", "master.xml is not an SQL file"},
		"flyway": {texts{"V2__b.sql": "DROP TABLE ${who}_b", "old/V1__a.sql": "DROP TABLE a", "B1__all.sql": "x",
			"notes.sql": "x", "R__views.sql": "DROP VIEW v", "afterMigrate__x.sql": "ANALYZE", "beforeClean.sql": "x",
			"afterEachMigrate.sql": "DROP TABLE t", "flyway.toml": "[flyway.placeholders]\nWho = \"ann\"\n"}, "V1__a.sql",
			"BEGIN; DROP TABLE ann_b ; DROP TABLE t ; ; COMMIT ; BEGIN; DROP VIEW v ; DROP TABLE t ; ; COMMIT ; " +
				"BEGIN; ANALYZE ; ; COMMIT ;"},
		"CRLF": {texts{"a.sql": "\ufeff--liquibase formatted sql\r\n--changeset ann:1 endDelimiter:/\r\nDROP TABLE d/\r\n"},
			"", "DROP TABLE d;"},
		"COPY data": {texts{"1.sql": "COPY t FROM STDIN;\nit's\n\\.\nVACUUM", "2.sql": "VACUUM"},
			"", `COPY t FROM STDIN; it's \. VACUUM ; VACUUM ;`},
		"an invalid callback": {texts{"V1__a.sql": "DROP TABLE a", "afterEachMigrate.sql": "\nDROP x"},
			"", "afterEachMigrate.sql:2: syntax error"},
		"no value":        {texts{"V1__a.sql": "DROP TABLE a;\nDROP TABLE ${b}"}, "", "V1__a.sql:2: placeholder ${b}"},
		"twice a version": {texts{"V1.0__a.sql": "x", "V1_0__b.sql": "x"}, "", "the same version"},
		"dbmate": {texts{"1_a.sql": "-- why\n-- migrate:up\nDROP TABLE a;\n-- migrate:down\nx;\n" +
			"-- migrate:up\nDROP TABLE b;"}, "", "DROP TABLE a; DROP TABLE b;"},
		"before its section": {texts{"1_a.sql": "DROP TABLE a;\n-- +goose Up\nDROP TABLE b;"}, "", "1_a.sql:1: a statement"},
		"a program between":  {texts{"1_a.sql": "DROP TABLE a", "2_b.go": "package x"}, "", "2_b.go is not an SQL file"},
		"a program before":   {texts{"1_a.go": "", "2_b.sql": "DROP TABLE a", "3_c.sql": "DROP TABLE c"}, "2_b.sql", "DROP TABLE c"},
		"rails":              {texts{"20260101_add.rb": "class Add"}, "", "20260101_add.rb is not an SQL file"},
		"golang-migrate":     {texts{"1_a.up.sql": "DROP TABLE a", "schema.sql": "x"}, "", "DROP TABLE a"},
	} {
		dir := t.TempDir()
		for file, text := range c.files {
			path := filepath.Join(dir, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		files, err := Read(dir, c.after)
		for i := range files {
			files[i].Text = WithoutTransaction(files[i])
		}
		script := ""
		if err == nil {
			script = Join(files, "")
			err = CheckSyntax(files, parseScript)
		}

		lines := slices.DeleteFunc(strings.Split(script, "\n"), func(l string) bool {
			return strings.TrimSpace(l) == "" || strings.HasPrefix(l, "--")
		})
		got := strings.Join(lines, " ")
		if err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %s, %v\nwant %s", name, got, err, c.want)
		}
	}
}

func TestEachToolsDirectiveDisablesTheTransaction(t *testing.T) {
	t.Parallel()
	flyway := filepath.Join(t.TempDir(), "V2__fill.sql")
	if err := os.WriteFile(flyway+".conf", []byte("executeInTransaction=false\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		path, before string
		apart        bool
	}{
		{"1.sql", "-- +goose NO TRANSACTION\n-- +goose Up\n", true},
		{"1.sql", "-- +goose Up\n", false},
		{"1.sql", "-- migrate:up transaction:false\n", true},
		{"1.sql", "-- migrate:up\n", false},
		{"1.sql", "-- +migrate Up notransaction\n", true},
		{"1.sql", "--liquibase formatted sql\n--changeset ann:1 runInTransaction:false\n", true},
		{"1.sql", "-- no-transaction\n", true},
		{"1.sql", "-- atlas:txmode none\n", true},
		{flyway, "", true},
		{"1.sql", "-- it needs no transaction\n", false},
	} {
		f := File{Path: c.path, Text: c.before + "UPDATE orders SET total = 0;"}
		f.Text = WithoutTransaction(f)
		script := Join([]File{f, {Path: "3.sql", Text: "DROP TABLE old"}}, "")
		if strings.Count(script, "BEGIN") != map[bool]int{true: 1, false: 2}[c.apart] {
			t.Errorf("%s %q: got\n%s\nwant no transaction = %t", c.path, c.before, script, c.apart)
		}
	}
}
