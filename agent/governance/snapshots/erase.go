package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/durable"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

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
		hashes := "SELECT sha256(salt || row_text) AS hash FROM (" + rowTexts(rows, len(columns)-1, "n") + ") JOIN " +
			salts + " s(salt, n) USING (n)"
		known := "SELECT hash FROM read_csv(" + quote.Standard(filepath.Join(tableDir, evidence.HashesFile)) +
			", hive_partitioning = false, header = false, auto_detect = false, columns = {'hash': 'VARCHAR'})"
		counts, err := c.Rows("SELECT (SELECT count(*) FROM " + rows + "), (SELECT count(*) FROM " + salts +
			"), (SELECT count(*) FROM (" + hashes + " EXCEPT ALL " + known + "))")
		if err != nil {
			return err
		}
		left = counts[0][0].(int64)
		if left != counts[0][1].(int64) || counts[0][2].(int64) != 0 {
			return errors.New("a row is not as it was exported")
		}
		return nil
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
		found, err := c.Rows("SELECT count(*) FROM " + rows + " WHERE " + chosen)
		if err != nil {
			return err
		}
		n = found[0][0].(int64)
		kept := "FROM " + rows + " WHERE NOT (" + chosen + ")"
		return c.ExecAll(
			"COPY (SELECT * EXCLUDE ("+rowNumber+") "+kept+" ORDER BY "+rowNumber+") TO "+
				quote.Standard(filepath.Join(to, evidence.RowsFile))+" (FORMAT parquet, COMPRESSION zstd)",
			"COPY (SELECT salt FROM "+salts+" JOIN (SELECT "+rowNumber+" "+kept+") USING ("+rowNumber+") ORDER BY "+
				rowNumber+") TO "+quote.Standard(filepath.Join(to, evidence.SaltsFile))+" (FORMAT parquet)")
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
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}

// Condition parses COLUMN=VALUE.
func Condition(s string) (column, value string, err error) {
	column, value, ok := strings.Cut(s, "=")
	if !ok || column == "" {
		err = sqlerr.New(sqlerr.InvalidParameterValue, "%q is not a condition", s).WithHint("Write it as column=value.")
	}
	return column, value, err
}
