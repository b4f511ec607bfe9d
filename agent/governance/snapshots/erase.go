package snapshots

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"text/template"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/durable"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

//go:embed files.sql
var filesSQL string

var statement = duckdb.Templates(filesSQL, template.FuncMap{"literal": quote.Standard})

// withScratch runs do on an in-memory DuckDB that can read export files. It spills to a temporary directory whose path
// begins with prefix, which is in the system's temporary directory if it has no slash.
func withScratch(ctx context.Context, prefix string, do func(c *duckdb.Conn) error) error {
	temp, err := os.MkdirTemp(filepath.Split(prefix))
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	db, err := duckdb.Open(":memory:", map[string]string{"memory_limit": "256MB", "threads": "2", "temp_directory": temp,
		"autoinstall_known_extensions": "false", "autoload_known_extensions": "false"})
	if err != nil {
		return err
	}
	defer db.Close()
	c, err := db.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	defer c.Within(ctx)()
	return do(c)
}

// numbered returns a table function that reads a Parquet file and appends the row number. Hive partitioning is off, so
// a parent directory such as year=2026 adds no column.
func numbered(file string) string {
	return "read_parquet(" + quote.Standard(file) + ", hive_partitioning = false, " + rowNumber + " = true)"
}

// Remaining counts the rows in a table's directory after an erasure, and verifies that each row's hash is among the
// exported hashes.
func Remaining(ctx context.Context, tableDir string) (left int64, err error) {
	err = withScratch(ctx, "foreshadow-", func(c *duckdb.Conn) error {
		rows := numbered(filepath.Join(tableDir, evidence.RowsFile))
		salts := numbered(filepath.Join(tableDir, evidence.SaltsFile))
		columns, err := c.Rows("SELECT column_name FROM (DESCRIBE FROM " + rows + ")")
		if err != nil {
			return err
		}
		var salted, unknown int64
		err = duckdb.First(c.Rows(statement("remaining", "rows", rows, "salts", salts, "texts", rowTexts(rows, len(columns)-1, "n"),
			"hashes", filepath.Join(tableDir, evidence.HashesFile)))).Scan(&left, &salted, &unknown)
		if err == nil && (left != salted || unknown != 0) {
			err = errors.New("a row is not as it was exported")
		}
		return err
	})
	return left, err
}

// Erase removes from an export the rows whose column, as text, equals value, along with their salts. The hashes remain,
// so the other rows can still be verified. Without the salts they reveal nothing about the erased rows.
func Erase(ctx context.Context, dir, name, column, value string) (n int64, err error) {
	m, err := evidence.Read(dir)
	if err != nil {
		return 0, err
	}
	t := m.FindTable(func(t evidence.Table) bool { return t.Schema+"."+t.Name == name })
	if t == nil {
		return 0, sqlerr.New(sqlerr.UndefinedTable, "the export has no table \"%s\"", name).
			WithHint("Give it with its schema, such as public.orders.")
	}

	at := slices.IndexFunc(t.Columns, func(c evidence.Column) bool { return c.Name == column })
	if at < 0 {
		return 0, sqlerr.New(sqlerr.UndefinedColumn, "table \"%s\" has no column \"%s\"", name, column)
	}
	tableDir := filepath.Join(dir, filepath.FromSlash(t.Folder))
	next := tableDir + ".new"
	if err := os.Mkdir(next, 0o700); err != nil {
		return 0, fmt.Errorf("erase rows: %w", err)
	}
	defer os.RemoveAll(next)

	if n, err = remove(ctx, tableDir, next, at, value); err != nil || n == 0 {
		return 0, err
	}
	if _, err := Remaining(ctx, next); err != nil {
		return 0, err
	}
	if err := evidence.RecordErased(dir, t.Folder); err != nil {
		return 0, err
	}

	old := tableDir + ".old"
	if err := errors.Join(syncTree(next), os.Rename(tableDir, old)); err != nil {
		return 0, err
	}
	if err := durable.Rename(next, tableDir); err != nil {
		return 0, errors.Join(err, os.Rename(old, tableDir))
	}
	return n, os.RemoveAll(old)
}

// remove copies a table's files to another directory without the matching rows.
func remove(ctx context.Context, from, to string, column int, value string) (n int64, err error) {
	err = withScratch(ctx, "foreshadow-", func(c *duckdb.Conn) error {
		rows, salts := numbered(filepath.Join(from, evidence.RowsFile)), numbered(filepath.Join(from, evidence.SaltsFile))
		columns, err := c.Rows("SELECT column_name FROM (DESCRIBE FROM " + rows + ")")
		if err != nil {
			return err
		}
		chosen := quote.Ident(columns[column][0].(string)) + "::VARCHAR IS NOT DISTINCT FROM " + quote.Standard(value)
		if n, _, err = duckdb.One[int64](c, "SELECT count(*) FROM "+rows+" WHERE "+chosen); err != nil {
			return err
		}
		return c.ExecAll(statement("kept rows", "rows", rows, "erased", chosen, "to", filepath.Join(to, evidence.RowsFile)),
			statement("kept salts", "rows", rows, "salts", salts, "erased", chosen, "to", filepath.Join(to, evidence.SaltsFile)))
	})
	if err != nil {
		return 0, err
	}
	return n, copyFile(filepath.Join(from, evidence.HashesFile), filepath.Join(to, evidence.HashesFile))
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	return durable.Replace(to, 0o600, func(out *os.File) error {
		_, err := io.Copy(out, in)
		return err
	})
}
