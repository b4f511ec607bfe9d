package undo

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// deletion is a shadow with one table, from which all rows of a SELECT have been deleted.
type deletion string

func (d deletion) Transitions(context.Context, *history.Script) ([]table.Transition, error) {
	rows, none := string(d), string(d)+" WHERE false"
	return []table.Transition{{
		Relation: change.Relation{OID: 1, Schema: "public", Name: "t", Columns: []change.Column{{Name: "id", Key: true}, {Name: "v"}}},
		Before:   rows, Changed: rows, After: none, Now: none, Texts: []string{"id::VARCHAR", "v"},
	}}, nil
}

// generate returns the beginning of each statement that undoes a deletion, with a memory limit of 64 MB.
func generate(t *testing.T, rows, width int) (statements []string) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	dir := t.TempDir()
	db, err := duckdb.Open(filepath.Join(dir, "test.db"), map[string]string{"memory_limit": "64MB", "threads": "2",
		"temp_directory": filepath.Join(dir, "tmp"), "preserve_insertion_order": "false"})
	check(err)
	defer db.Close()

	c, err := db.Connect()
	check(err)
	defer c.Close()
	check(c.ExecAll("CREATE MACRO large_bytes(x) AS x",
		"CREATE TABLE log (lsn UBIGINT, seq BIGINT, oid UINTEGER, op UTINYINT, pk VARCHAR, before VARCHAR, after VARCHAR)"))
	deleted := fmt.Sprintf("SELECT range AS id, repeat('x', %d) || range AS v FROM range(%d)", width, rows)
	sql, err := Script(t.Context(), deletion(deleted), history.Script{
		Catalog: func(context.Context, string) ([]string, error) { return nil, nil },
		MayRead: func(uint32, string, []int16) error { return nil },
		Setup:   func(sql string) { check(c.ExecAlone(sql)) },
	})

	check(err)
	script, err := c.Query(t.Context(), "SELECT statement FROM ("+sql+")", nil, nil)
	check(err)
	defer script.Close()
	for batch, err := range result.Batches(t.Context(), script) {
		check(err)
		for _, text := range batch.Columns[0].Bytes[:batch.Len] {
			statements = append(statements, string(text[:min(len(text), 80)]))
		}
	}
	return statements
}

func isRow(statement string) bool {
	return strings.HasPrefix(statement, "INSERT INTO pg_temp.foreshadow_rows")
}

// Large scripts are complete, and have their other statements in the same order as a small one.
func TestLargeScriptsAreCompleteWithinMemoryLimit(t *testing.T) {
	small := generate(t, 12, 1)
	first := slices.IndexFunc(small, isRow)
	for i, statement := range small[first : first+12] {
		if !strings.Contains(statement, fmt.Sprintf("ARRAY['%d',", i)) {
			t.Errorf("row %d of a small script is %s", i, statement)
		}
	}
	for _, c := range []struct{ rows, width int }{{100_000, 400}, {400, 21_000}} {
		t.Run(fmt.Sprintf("%d rows of %d bytes", c.rows, c.width), func(t *testing.T) {
			got := generate(t, c.rows, c.width)
			if want := len(small) - 12 + c.rows; len(got) != want {
				t.Fatalf("got %d statements, want %d", len(got), want)
			}
			// The statement before the rows has their count.
			if !slices.Equal(got[:first-1], small[:first-1]) || !slices.Equal(got[first+c.rows:], small[first+12:]) ||
				slices.ContainsFunc(got[first:first+c.rows], func(s string) bool { return !isRow(s) }) {
				t.Error("the statements are out of order")
			}
		})
	}
}
