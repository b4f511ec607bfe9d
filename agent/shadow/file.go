package shadow

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/measurements"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/units"
)

// dbFile is the open DuckDB file and its archive. Statements read it through separate connections, without a lock, and
// see only committed data.
type dbFile struct {
	options *Options

	archive   *archive.Archive
	db        atomic.Pointer[duckdb.DB] // replaced when the file is reopened
	replaying bool                      // the file is being rebuilt from the segments

	// The writer lock guards these fields.
	w      *duckdb.Conn // the writer connection
	memory float64      // DuckDB's memory limit in bytes
	block  int64        // the block size in bytes
}

func lsn(v any) history.LSN { n, _ := v.(int64); return history.LSN(n) }

// takeOver continues with the file that n has reopened.
func (df *dbFile) takeOver(n *dbFile) {
	df.w, df.memory, df.block, df.options.keepBlockSize = n.w, n.memory, n.block, n.options.keepBlockSize
	df.db.Store(n.db.Load())
}

// readMeta decodes the JSON stored under key into to, and returns its text, or "" if the key is missing.
func (df *dbFile) readMeta(key string, to any) (text string, err error) {
	text, ok, err := duckdb.One[string](df.w, "SELECT value FROM meta WHERE key = $1", key)
	if err == nil && ok {
		err = json.Unmarshal([]byte(text), to)
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", key, err)
	}
	return text, nil
}

// read runs a small query on a separate connection.
func (df *dbFile) read(sql string, args ...any) ([][]any, error) {
	return df.readIn(context.Background())(sql, args...)
}

// readIn is like read, for queries that end with ctx.
func (df *dbFile) readIn(ctx context.Context) table.Read {
	return func(sql string, args ...any) ([][]any, error) {
		c, err := df.connect()
		if err != nil {
			return nil, err
		}
		defer c.Close()
		defer c.Within(ctx)()
		defer df.archive.Values().Reading()()
		return c.Rows(sql, args...)
	}
}

// beginSnapshot begins a transaction and takes its snapshot, which DuckDB otherwise defers to the first statement.
func beginSnapshot(c *duckdb.Conn) error {
	return inOrder(c.Begin, func() error { return c.Exec("FROM position") })
}

func (df *dbFile) connect() (*duckdb.Conn, error) { return df.db.Load().Connect() }

func (df *dbFile) open(name string) (err error) {
	db, err := duckdb.Open(filepath.Join(df.options.Dir, name), df.options.settings())
	if err != nil {
		return err
	}
	if df.w, err = db.Connect(); err != nil {
		db.Close()
		return err
	}
	df.db.Store(db)
	return nil
}

// renameOldLog renames the table log of releases before format 3. The view log replaces it and still shows its rows.
func (df *dbFile) renameOldLog() error {
	older, _, err := duckdb.One[bool](df.w, "SELECT count(*) > 0 FROM duckdb_tables() WHERE table_name = 'log'")
	if err != nil || !older {
		return err
	}
	return df.w.ExecAlone("ALTER TABLE log RENAME TO older_log; CHECKPOINT")
}

// size returns the size of the shadow's file, or with the suffix ".wal" that of its WAL. It is 0 if unknown.
func (df *dbFile) size(suffix string) int64 {
	info, err := os.Stat(filepath.Join(df.options.Dir, fileName+suffix))
	if err != nil {
		return 0
	}
	return info.Size()
}

// free returns the free bytes on the shadow's disk.
func (df *dbFile) free() (int64, error) { return archive.Free(df.archive.Dir) }

// boundSpill limits DuckDB's temporary files. By default, they may use 90% of the space that was free at startup.
func (df *dbFile) boundSpill() error {
	free, err := df.free()
	if err != nil || df.options.MinFree == 0 {
		return err
	}
	c, err := df.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	spilled, _, err := duckdb.One[int64](c, "SELECT coalesce(sum(size), 0)::BIGINT FROM duckdb_temporary_files()")
	if err != nil {
		return err
	}
	return c.ExecAlone(fmt.Sprintf("SET max_temp_directory_size = '%d bytes'", spilled+max(free-df.archive.Reserve(), 0)))
}

// readMemory reads DuckDB's memory limit from a text such as "953.6 MiB".
func (df *dbFile) readMemory() error {
	text, _, err := duckdb.One[string](df.w, "SELECT current_setting('memory_limit')")
	if err != nil {
		return err
	}
	n, err := units.ParseSize(text)
	if err != nil {
		return fmt.Errorf("read memory_limit: %w", err)
	}
	df.memory = float64(n)
	df.db.Load().LimitTexts(n / 2)
	return nil
}

// restrict limits DuckDB's file access to its database, the segments and the fetched files.
func (df *dbFile) restrict() error {
	return df.w.ExecAlone("SET allowed_directories = [" + quote.Standard(df.archive.Dir) + ", " +
		quote.Standard(filepath.Join(df.options.Dir, fetchedName)) + "]; SET enable_external_access = false")
}

// createSchema creates the tables that are missing, and reads the file's block size.
func (df *dbFile) createSchema() error {
	if err := df.w.ExecAlone(schemaSQL + measurements.Schema); err != nil {
		return err
	}
	if err := df.w.Exec("INSERT INTO position SELECT 0, 0, NULL, 0, 0, 0, 0, NULL, 0, 0, 0 WHERE NOT EXISTS (FROM position)"); err != nil {
		return err
	}
	return duckdb.First(df.w.Rows("SELECT block_size FROM pragma_database_size() WHERE database_name = current_database()")).
		Scan(&df.block)
}
