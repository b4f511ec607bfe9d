package shadow

import (
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Figures holds a shadow's monitoring data.
type Figures struct {
	File, Segments int64 // bytes in the database file and in the archive
	Free           int64 // free bytes on their disk
	Gaps
}

// Gaps summarizes the gaps in capture.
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

// Figures returns the monitoring data without waiting for statements or merges.
func (d *DB) Figures() (f Figures) {
	for _, name := range []string{fileName, fileName + ".wal"} {
		if s, err := os.Stat(filepath.Join(d.options.Dir, name)); err == nil {
			f.File += s.Size()
		}
	}
	for _, s := range d.archive.Manifest().Files() {
		f.Segments += s.Bytes
	}
	f.Free, _ = d.Free() // on error, 0 triggers an alert too
	if g := d.gaps.Load(); g != nil {
		f.Gaps = *g
	}
	return f
}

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
