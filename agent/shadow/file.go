package shadow

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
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

// memoryLimit returns DuckDB's memory limit in bytes, parsed from a text such as "953.6 MiB".
func memoryLimit(c *duckdb.Conn) (bytes float64, err error) {
	text, _, err := duckdb.One[string](c, "SELECT current_setting('memory_limit')")
	if err != nil {
		return 0, err
	}
	n, err := units.ParseSize(text)
	if err != nil {
		return 0, fmt.Errorf("read memory_limit: %w", err)
	}
	return float64(n), nil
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
	c, err := df.connect()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer df.archive.Values().Reading()()
	return c.Rows(sql, args...)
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

func (df *dbFile) walSize() int64 {
	info, err := os.Stat(filepath.Join(df.options.Dir, fileName+".wal"))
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

func (df *dbFile) readMemory() (err error) {
	df.memory, err = memoryLimit(df.w)
	df.db.Load().LimitTexts(int64(df.memory / 2))
	return err
}
