package shadow

import (
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/sql/history"
)

// monitor provides monitoring data without taking the writer lock.
type monitor struct {
	file   *dbFile
	tables *registry
	gaps   *gapLog
	merger *merger
}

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
func (mon *monitor) Figures() (f Figures) {
	f.File, f.Segments = mon.file.size("")+mon.file.size(".wal"), archive.Size(mon.file.archive.Manifest().Files())
	f.Free, _ = mon.file.free() // on error, 0 triggers an alert too
	if g := mon.gaps.summary.Load(); g != nil {
		f.Gaps = *g
	}
	return f
}

// Free returns the free bytes on the shadow's disk.
func (mon *monitor) Free() (int64, error) { return mon.file.free() }

// Octal lists the tables that contain invalid UTF-8. Such bytes are preserved and shown as octal escapes.
func (mon *monitor) Octal() []string {
	if names := mon.tables.octal.Load(); names != nil {
		return *names
	}
	return nil
}

// LostValues lists the large-value files that are partly or wholly unreadable.
func (mon *monitor) LostValues() (names []string) {
	for _, f := range mon.file.archive.Values().Lost() {
		names = append(names, f.Name)
	}
	return names
}

// LastRead returns when a statement last resolved a table.
func (mon *monitor) LastRead() time.Time { return mon.merger.askedAt() }
