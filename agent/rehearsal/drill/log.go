package drill

import (
	"context"
	"regexp"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/history"
)

type recoveryLog struct {
	// PostgreSQL syncs all files before redo and writes a checkpoint afterward.
	flush, redo, checkpoint time.Duration
	from, last              history.LSN // first and last replayed record; zero if none
}

var recoveryLine = regexp.MustCompile(`(?m)^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3}) .*` +
	`(database system was interrupted|redo starts|redo done|database system is ready)(?: at ([0-9A-F]+/[0-9A-F]+))?`)

// readRecoveryLog parses the startup log. If log_line_prefix does not begin with a timestamp, the result is zero.
func readRecoveryLog(ctx context.Context, server *host.Lease) (r recoveryLog, err error) {
	text, err := server.StartLog(ctx)
	var before time.Time
	for _, m := range recoveryLine.FindAllStringSubmatch(text, -1) {
		at, _ := time.Parse("2006-01-02 15:04:05.000", m[1]) // the pattern has checked the format
		lsn, _ := history.ParseLSN(m[3])
		took := at.Sub(before)
		before = at
		switch m[2] {
		case "redo starts":
			r.flush, r.from = took, lsn
		case "redo done":
			r.redo, r.last = took, lsn
		case "database system is ready":
			if r.last > 0 {
				r.checkpoint = took
			}
		}
	}
	return r, err
}
