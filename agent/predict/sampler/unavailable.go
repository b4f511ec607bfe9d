package sampler

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// Unavailable is a reading that failed or is incomplete.
type Unavailable struct {
	What string // a noun phrase, such as "the WAL position"
	Err  error
}

func (u *Unavailable) Error() string {
	if e, ok := errors.AsType[*pgconn.PgError](u.Err); ok {
		return "could not read " + u.What + ": " + reasonFor(e) + " (SQLSTATE " + e.Code + ")"
	}
	return "could not read " + u.What + ": " + u.Err.Error()
}

func (u *Unavailable) Unwrap() error { return u.Err }

// reasonError is an error whose text every login may see.
type reasonError string

func (r reasonError) Error() string { return string(r) }

const (
	errSlow        reasonError = "it takes too long"
	errNoExtension reasonError = "pg_stat_statements is not installed"
	errNoMonitor   reasonError = "the role lacks pg_monitor"
	errLargeTexts  reasonError = "the texts exceed 16 MB, so they are read only on demand"
	errHugeTexts   reasonError = "the texts exceed 128 MB; call pg_stat_statements_reset()"
	errNoSession   reasonError = "could not connect"
)

// reasonFor describes an error without the server's message, which can contain names and values.
func reasonFor(err error) string {
	if reason, ok := errors.AsType[reasonError](err); ok {
		return string(reason)
	}

	e, ok := errors.AsType[*pgconn.PgError](err)
	switch {
	case !ok:
		return "see the log"
	case e.Code == sqlerr.InsufficientPrivilege:
		return "permission denied"
	case conninfo.Withheld(e):
		return "the server does not provide it"
	}
	return "the server is busy"
}

// recordOutcome notes that a reading is postponed because of err, or that it works if err is nil. It logs only changes.
func (s *Sampler) recordOutcome(what string, err error, retryAt time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()

	before, delayed := s.delays[what]
	if err == nil {
		if delayed {
			s.o.Log.Info("reading works again", "reading", what)
		}
		delete(s.delays, what)
		return
	}

	delay := pace.Delay{Task: "reading " + what, Reason: reasonFor(err), Until: retryAt}
	s.delays[what] = delay
	switch {
	case delay.Reason == before.Reason:
	case errors.Is(err, errSlow):
		s.o.Log.Info("reading is slow; continuing later", "reading", what, "retry_at", retryAt)
	default:
		s.o.Log.Warn("reading failed; retrying later", "reading", what, "error", err, "retry_at", retryAt)
	}
}

// Delays lists the readings that are currently postponed.
func (s *Sampler) Delays() []pace.Delay {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.delays), func(a, b pace.Delay) int { return cmp.Compare(a.Task, b.Task) })
}
