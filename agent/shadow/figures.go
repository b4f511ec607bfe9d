package shadow

import (
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Figures is what monitoring wants to know of a shadow.
type Figures struct {
	File, Segments int64 // bytes of the database file, and of those that it could be made from again
	Free           int64 // bytes that are left on their disk
	Gaps
}

// Gaps sums up the stretches of the log that are not known.
type Gaps struct {
	Count int64
	Last  time.Time // when the last one was noticed
	Forks history.Forks
}

// LastLoss returns when it was last noticed that the primary had lost captured commits; zero if it never has.
func (g Gaps) LastLoss() (at time.Time) {
	for _, f := range g.Forks {
		if f.Lost.After(at) {
			at = f.Lost
		}
	}
	return at
}

// Figures waits for no statement and no merge.
func (d *DB) Figures() (f Figures) {
	for _, name := range []string{fileName, fileName + ".wal"} {
		if s, err := os.Stat(filepath.Join(d.options.Dir, name)); err == nil {
			f.File += s.Size()
		}
	}
	for _, s := range d.archive.Manifest().Files() {
		f.Segments += s.Bytes
	}
	f.Free, _ = d.Free() // 0 makes somebody look, too
	if g := d.gaps.Load(); g != nil {
		f.Gaps = *g
	}
	return f
}

// countGaps reads them anew.
func (d *state) countGaps() error {
	rows, err := d.w.Rows("SELECT count(*), max(noticed_at) FROM gaps")
	if err != nil {
		return err
	}
	forks, err := d.readForks()
	if err == nil {
		d.gaps.Store(&Gaps{rows[0][0].(int64), duckdb.Time(rows[0][1]), forks})
	}
	return err
}
