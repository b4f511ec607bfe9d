package shadow

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// gapLog stores the gaps in capture and the forks of the WAL. Callers hold the writer lock, except to read summary.
type gapLog struct {
	file    *dbFile
	journal *journal

	summary atomic.Pointer[Gaps]
}

// takeOver continues with the gaps that n has loaded from the reopened file.
func (gl *gapLog) takeOver(n *gapLog) { gl.summary.Store(n.summary.Load()) }

func (gl *gapLog) addFork(f history.Fork) error {
	text, err := json.Marshal(append(slices.Clone(gl.summary.Load().Forks), f))
	if err != nil {
		return err
	}
	return gl.journal.setMeta(map[string]string{"forks": string(text)})
}

// readForks reads the stored forks. Earlier releases stored only the offset and the end of a gap, but not where the
// branches diverged, so no LSN is known to be shared.
func (gl *gapLog) readForks() (forks history.Forks, err error) {
	if stored, err := gl.file.readMeta("forks", &forks); err != nil || stored != "" {
		return forks, err
	}
	text, ok, err := duckdb.One[string](gl.file.w, "SELECT value FROM meta WHERE key = 'shift' AND value <> '0/0'")
	if err != nil || !ok {
		return nil, err
	}
	offset, err := history.ParseLSN(text)
	if err != nil {
		return nil, err
	}
	end, _, err := duckdb.One[int64](gl.file.w, "SELECT coalesce(max(to_lsn) FILTER (reason LIKE '%positions are raised%') - 1, "+
		"max(to_lsn) - 1, 0)::BIGINT FROM gaps WHERE relation IS NULL")
	return history.Forks{{End: history.LSN(end), After: offset}}, err
}

// primaryLSN returns Forks.Primary as an SQL expression over the change log's column l.lsn.
func primaryLSN(forks history.Forks) string {
	sql := "l.lsn"
	for _, f := range forks {
		sql = fmt.Sprintf("CASE WHEN l.lsn > %d THEN l.lsn - %d::UBIGINT ELSE %s END", uint64(f.End), uint64(f.After), sql)
	}
	return sql
}

// Gap is a range of WAL that could not be captured or, if Relation is set, in which that table's rows are unknown.
type Gap struct {
	Source, Relation string
	From, To         history.LSN
	At               time.Time
	Reason           string

	Lost string        `json:"-"` // what the primary lost, such as "lost 8 of the captured commits"; usually empty
	Fork *history.Fork `json:"-"` // the branch of WAL that the primary abandoned; usually nil
}

func (gl *gapLog) load() error {
	rows, err := gl.file.w.Rows("SELECT count(*), max(noticed_at) FROM gaps")
	if err != nil {
		return err
	}
	forks, err := gl.readForks()
	if err == nil {
		gl.summary.Store(&Gaps{rows[0][0].(int64), duckdb.Time(rows[0][1]), forks})
	}
	return err
}

func (gl *gapLog) add(g *Gap) error {
	if g == nil || gl.file.replaying { // the journal has a separate record of the gap
		return nil
	}
	if err := gl.journal.addEvent(event{Gap: g}); err != nil {
		return err
	}
	return gl.insert(g)
}

func (gl *gapLog) insert(g *Gap) error {
	if err := gl.file.w.Exec("INSERT INTO gaps VALUES (nullif($1, ''), nullif($2, ''), $3, $4, $5, $6)", g.Source, g.Relation,
		uint64(g.From), uint64(g.To), g.At, g.Reason); err != nil {
		return err
	}
	return gl.load()
}
