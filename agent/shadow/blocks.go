package shadow

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
)

// While DuckDB adds rows to a table, it holds two blocks of the file for each column in memory: with its own of 256 kB
// 800 MB for 1,600 columns. So a file with such a table has small ones. Others keep DuckDB's own, in which floating-point
// numbers are compressed better.
const smallBlock = 64 << 10

// errBlocks says that a table has too many columns for the blocks of the file.
var errBlocks = errors.New("a table has too many columns for the blocks of the shadow's file")

// adding is how many bytes of memory DuckDB takes to add rows to a table.
func adding(columns int, block int64) float64 { return 2 * float64(columns) * float64(block) }

// tooWide says that a table needs smaller blocks than the file has.
func (d *state) tooWide(columns int) bool {
	return d.block > smallBlock && adding(columns, d.block) > d.memory/4
}

// TooWideError refuses a table to which DuckDB could not add rows within its memory.
type TooWideError struct {
	Table   string
	Columns int
	Do      string // what helps
}

func (e *TooWideError) Error() string {
	return fmt.Sprintf("table %s has too many columns (%d) for the shadow: %s", e.Table, e.Columns, e.Do)
}

// holds refuses a table for which even small blocks take too much memory, or which has no room for a file with them.
func (d *state) holds(rel *change.Relation) error {
	e := &TooWideError{Table: rel.Schema + "." + rel.Name, Columns: len(rel.Columns)}
	if need := 2 * adding(e.Columns, smallBlock); need > d.memory {
		e.Do = fmt.Sprintf("set shadow.memory to %dMB or more", int(need/1e6)+1)
		return e
	}
	if d.tooWide(e.Columns) && !d.hasRoom() {
		e.Do = "free disk space and restart the agent, since the database file must be written anew for it"
		return e
	}
	return nil
}

// hasRoom says that there is disk space for another file like the shadow's, with some to spare, and that writing one has
// not failed.
func (d *state) hasRoom() bool {
	if d.options.stays {
		return false
	}
	free, err := d.Free()
	file, missing := os.Stat(filepath.Join(d.options.Dir, fileName))
	return err == nil && missing == nil && free > 2*file.Size()
}

// suit has the file written anew if a table needs smaller blocks. Until then nothing can be stored.
func (d *state) suit(rel *change.Relation) error {
	if !d.tooWide(len(rel.Columns)) {
		return nil
	}
	if d.replaying {
		return errBlocks
	}
	if !d.hasRoom() {
		return nil
	}
	d.options.small = true
	d.db.Load().Invalidate()
	return duckdb.ErrInvalid
}

// suitAll fails where the file is to be written anew before anything is added to it.
func (d *state) suitAll() error {
	needs := d.options.small && d.block > smallBlock
	for _, t := range d.tables {
		needs = needs || t.Dropped == 0 && len(t.Gens) > 0 && d.tooWide(len(t.Current().Types))
	}
	if needs && d.hasRoom() {
		return errBlocks
	}
	return nil
}

// shrinkBlocks writes the shadow's file, which must not be open, anew in small blocks.
func shrinkBlocks(o Options) error {
	file, anew := filepath.Join(o.Dir, fileName), filepath.Join(o.Dir, rebuildName)
	o.Log.Info("the shadow's file is written anew in smaller blocks, for a table of many columns", "file", file)
	if err := removeFile(o.Dir, rebuildName); err != nil {
		return err
	}
	if err := copyFile(o, file, anew); err != nil {
		return errors.Join(fmt.Errorf("write the shadow's file in smaller blocks: %w", err), removeFile(o.Dir, rebuildName))
	}
	if err := os.Rename(anew, file); err != nil {
		return err
	}
	return archive.SyncDir(o.Dir)
}

// copyFile copies all that a DuckDB file has into a new one with small blocks, and leaves no log beside either.
func copyFile(o Options, from, to string) error {
	settings := o.settings()
	settings["threads"] = "1" // each would hold blocks of its own, and some tables are read in the order of their rows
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
	if err := c.ExecAlone(fmt.Sprintf("CHECKPOINT; ATTACH %s AS anew (BLOCK_SIZE %d)", duckdb.Quote(to), smallBlock)); err != nil {
		return err
	}
	if err := c.Exec("COPY FROM DATABASE shadow TO anew (SCHEMA)"); err != nil {
		return err
	}
	tables, err := c.Rows("SELECT table_name FROM duckdb_tables() WHERE database_name = 'shadow'")
	if err != nil {
		return err
	}
	for _, t := range tables {
		if err := c.Exec(fmt.Sprintf("INSERT INTO anew.%s FROM shadow.%[1]s", t[0])); err != nil {
			return err
		}
	}
	return c.ExecAlone("CHECKPOINT anew; DETACH anew")
}
