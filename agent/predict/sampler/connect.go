package sampler

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
)

// session configures the sampler's only connection: read-only, with short lock and statement timeouts.
var session = conninfo.Settings{
	"application_name":                    "foreshadow sampler",
	"default_transaction_read_only":       "on",
	"statement_timeout":                   "2000",
	"lock_timeout":                        "100",
	"idle_in_transaction_session_timeout": "5000",
	"TimeZone":                            "UTC",
}

const allReadings = "the primary's statistics"

// connect ensures that there is a connection. It returns false while the primary cannot be reached.
func (s *Sampler) connect(ctx context.Context) bool {
	if s.conn != nil && !s.conn.IsClosed() {
		return true
	}
	now := s.o.Clock()
	if now.Before(s.connectAt) {
		return false
	}
	within, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()

	config, err := conninfo.Session(s.o.DSN, session)
	if err == nil {
		config.ConnectTimeout = 5 * time.Second // per host
		s.conn, err = pgx.ConnectConfig(within, config)
	}
	if err != nil {
		s.conn = nil
		s.connectErr++
		s.connectAt = now.Add(retryPause(s.connectErr, time.Minute))
		if ctx.Err() == nil {
			s.recordOutcome(s.subject, errors.Join(errNoSession, err), s.connectAt)
		}
		return false
	}
	s.recordOutcome(s.subject, nil, now)
	s.connectErr = 0
	return true
}

func (s *Sampler) disconnect() {
	if s.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = s.conn.Close(ctx)
	s.conn = nil
}
