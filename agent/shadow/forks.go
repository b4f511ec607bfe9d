package shadow

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/sql/history"
)

// Forks returns the points at which the primary abandoned WAL that the shadow had read.
func (d reader) Forks() history.Forks { return d.gaps.Load().Forks }

// CommitsFrom counts the stored commits at or after an LSN, and returns the LSN of the first one.
func (d reader) CommitsFrom(ctx context.Context, from history.LSN) (count int64, first history.LSN, err error) {
	c, err := d.connect()
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	defer c.Within(ctx)()
	rows, err := c.Rows("SELECT count(DISTINCT lsn), coalesce(min(lsn), 0)::BIGINT FROM log WHERE lsn >= $1", uint64(from))
	if err != nil {
		return 0, 0, fmt.Errorf("count commits: %w", err)
	}
	return rows[0][0].(int64), history.LSN(rows[0][1].(int64)), nil
}

func (d *state) addFork(f history.Fork) error {
	text, err := json.Marshal(append(slices.Clone(d.gaps.Load().Forks), f))
	if err != nil {
		return err
	}
	return d.setMeta(map[string]string{"forks": string(text)})
}

// readForks reads the stored forks. Earlier releases stored only the offset and the end of a gap, but not where the
// branches diverged, so no LSN is known to be shared.
func (d *state) readForks() (forks history.Forks, err error) {
	if stored, err := d.readMeta("forks", &forks); err != nil || stored != "" {
		return forks, err
	}
	text, ok, err := duckdb.One[string](d.w, "SELECT value FROM meta WHERE key = 'shift' AND value <> '0/0'")
	if err != nil || !ok {
		return nil, err
	}
	offset, err := history.ParseLSN(text)
	if err != nil {
		return nil, err
	}
	end, _, err := duckdb.One[int64](d.w, "SELECT coalesce(max(to_lsn) FILTER (reason LIKE '%positions are raised%') - 1, "+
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
