package shadow

import (
	"errors"
	"fmt"
	"path/filepath"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/cluster/durable"
	"foreshadow/sql/quote"
)

// smallBlock is the block size of a file with very wide tables. While inserting, DuckDB holds two blocks per column in
// memory: 800 MB for 1,600 columns at the default 256 kB. Other files keep the default, which compresses floats better.
const smallBlock = 64 << 10

var errBlocks = errors.New("a table has too many columns for the blocks of the shadow's file")

// insertMemory returns the memory in bytes that DuckDB needs to insert into a table.
func insertMemory(columns int, block int64) float64 { return 2 * float64(columns) * float64(block) }

func (df *dbFile) tooWide(columns int) bool {
	return df.block > smallBlock && insertMemory(columns, df.block) > df.memory/4
}

// TooWideError means that DuckDB cannot insert into a table within its memory limit.
type TooWideError struct {
	Table   string
	Columns int
	Do      string // the remedy
}

func (e *TooWideError) Error() string {
	return fmt.Sprintf("table %s has too many columns (%d) for the shadow: %s", e.Table, e.Columns, e.Do)
}

// admit prepares the file for a table's copy. It fails if the table needs too much memory even with small blocks, or if
// there is no disk space to rewrite the file with them.
func (df *dbFile) admit(rel *change.Relation) error {
	e := &TooWideError{Table: rel.Schema + "." + rel.Name, Columns: len(rel.Columns)}
	if need := 2 * insertMemory(e.Columns, smallBlock); need > df.memory {
		e.Do = fmt.Sprintf("set shadow.memory to %dMB or more", int(need/1e6)+1)
		return e
	}
	if df.tooWide(e.Columns) && !df.hasRoom() {
		e.Do = "free disk space and restart the agent, since the database file must be rewritten for this table"
		return e
	}
	return df.ensureBlockSize(rel)
}

// hasRoom reports whether there is disk space to rewrite the file, and no earlier rewrite has failed.
func (df *dbFile) hasRoom() bool {
	free, err := df.free()
	size := df.size("")
	return !df.options.keepBlockSize && err == nil && size > 0 && free > 2*size
}

// ensureBlockSize triggers a rewrite of the file if a table needs smaller blocks. Nothing can be stored until then.
func (df *dbFile) ensureBlockSize(rel *change.Relation) error {
	if !df.tooWide(len(rel.Columns)) {
		return nil
	}
	if df.replaying {
		return errBlocks
	}
	if !df.hasRoom() {
		return nil
	}
	df.options.small = true
	df.db.Load().Invalidate()
	return duckdb.ErrInvalid
}

// checkBlockSize fails if the file must be rewritten before anything is added to it.
func (reg *registry) checkBlockSize() error {
	needs := reg.options.small && reg.file.block > smallBlock
	for _, t := range reg.all {
		needs = needs || t.Dropped == 0 && len(t.Gens) > 0 && reg.file.tooWide(len(t.Current().Types))
	}
	if needs && reg.file.hasRoom() {
		return errBlocks
	}
	return nil
}

// shrinkBlocks rewrites the shadow's file with small blocks. The file must not be open.
func shrinkBlocks(o Options) error {
	file, rewritten := filepath.Join(o.Dir, fileName), filepath.Join(o.Dir, rebuildName)
	o.Log.Info("rewriting the shadow's file with smaller blocks for a table with many columns", "file", file)
	if err := removeFile(o.Dir, rebuildName); err != nil {
		return err
	}
	if err := copyFile(o, file, rewritten); err != nil {
		return errors.Join(fmt.Errorf("write the shadow's file in smaller blocks: %w", err), removeFile(o.Dir, rebuildName))
	}
	return durable.Rename(rewritten, file)
}

// copyFile copies a DuckDB file into a new one with small blocks, and leaves no WAL for either.
func copyFile(o Options, from, to string) error {
	settings := o.settings()
	settings["threads"] = "1" // each thread holds extra blocks, and some tables rely on row order
	db, err := duckdb.Open(from, settings)
	if err != nil {
		return err
	}
	defer db.Close()
	c, err := db.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.ExecAlone(fmt.Sprintf("CHECKPOINT; ATTACH %s AS rewritten (BLOCK_SIZE %d)", quote.Standard(to),
		smallBlock)); err != nil {
		return err
	}
	inserts, err := duckdb.Collect[string](c.Rows("SELECT printf('INSERT INTO rewritten.%s FROM shadow.%s', table_name, " +
		"table_name) FROM duckdb_tables() WHERE database_name = 'shadow'"))
	if err == nil {
		err = c.ExecAll(append([]string{"COPY FROM DATABASE shadow TO rewritten (SCHEMA)"}, inserts...)...)
	}
	if err != nil {
		return err
	}
	return c.ExecAlone("CHECKPOINT rewritten; DETACH rewritten")
}
