package pgwire

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// ScriptedEngine is a Handler whose sessions understand a handful of commands in place of SQL; see
// scripted_commands_test.go.
type ScriptedEngine struct {
	Verifiers map[string]string
	// Open creates sessions. If it is nil, they are scripted.
	Open func(context.Context, session.Startup) (session.Session, error)
	Call func()

	mu       sync.Mutex
	Startups []session.Startup
	sessions map[*scriptedSession]bool
	Live     atomic.Int64 // open sessions, statements and portals
	Waiting  atomic.Int64 // sessions running the wait command
}

// Verifier looks a login up.
func (e *ScriptedEngine) Verifier(_ context.Context, user string) (string, error) {
	return e.Verifiers[user], nil
}

// Connect opens a scripted session; the database "missing" does not exist.
func (e *ScriptedEngine) Connect(ctx context.Context, s session.Startup) (session.Session, error) {
	e.mu.Lock()
	e.Startups = append(e.Startups, s)
	e.mu.Unlock()
	if s.Database == "missing" {
		return nil, sqlerr.New(sqlerr.InvalidCatalogName, "database %q does not exist", s.Database)
	}
	if e.Open != nil {
		return e.Open(ctx, s)
	}
	e.Live.Add(1)
	opened := &scriptedSession{
		engine: e, tx: 'I',
		status: map[string]string{"TimeZone": "UTC", "DateStyle": "ISO, MDY", "server_version": "15.0"},
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.sessions == nil {
		e.sessions = map[*scriptedSession]bool{}
	}
	e.sessions[opened] = true
	return opened, nil
}

func (e *ScriptedEngine) tell(payload string) {
	var notify []func()
	e.mu.Lock()
	for s := range e.sessions {
		s.heard = append(s.heard, session.Notification{Channel: "news", Payload: payload})
		if s.notify != nil {
			notify = append(notify, s.notify)
		}
	}
	e.mu.Unlock()
	for _, f := range notify {
		f()
	}
}

// LastStartup returns the startup parameters of the newest session.
func (e *ScriptedEngine) LastStartup() session.Startup {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.Startups) == 0 {
		return session.Startup{}
	}
	return e.Startups[len(e.Startups)-1]
}

type scriptedSession struct {
	engine  *ScriptedEngine
	status  map[string]string
	notices []*sqlerr.Error
	tx      byte
	heard   []session.Notification
	notify  func()
}

// Settings returns the reported parameters.
func (s *scriptedSession) Settings(context.Context) (map[string]string, error) {
	return s.Status(), nil
}

// Prepared finds nothing, because scripts have no PREPARE.
func (s *scriptedSession) Prepared(context.Context, string) (session.Statement, error) {
	return nil, nil
}

// OnExecute does nothing, because scripts have no EXECUTE.
func (s *scriptedSession) OnExecute(func(string) session.Statement) {}

// OnNotify registers the notification callback.
func (s *scriptedSession) OnNotify(f func()) {
	s.engine.mu.Lock()
	defer s.engine.mu.Unlock()
	s.notify = f
}

// Notifications returns and clears the pending notifications.
func (s *scriptedSession) Notifications() []session.Notification {
	s.engine.mu.Lock()
	defer s.engine.mu.Unlock()
	out := s.heard
	s.heard = nil
	return out
}

// Status returns a copy of the reported parameters.
func (s *scriptedSession) Status() map[string]string {
	m := map[string]string{}
	for k, v := range s.status {
		m[k] = v
	}
	return m
}

// Parse splits at semicolons. The word "syntax" anywhere is an error.
func (s *scriptedSession) Parse(_ context.Context, sql string) ([]session.Text, error) {
	if at := strings.Index(sql, "syntax"); at >= 0 {
		return nil, sqlerr.New(sqlerr.SyntaxError, "syntax error at or near %q", "syntax").At(at + 1)
	}
	var texts []session.Text
	offset := 0
	for part := range strings.SplitSeq(sql, ";") {
		if trimmed := strings.TrimSpace(part); trimmed != "" {
			texts = append(texts, session.Text{SQL: trimmed, Offset: offset + strings.Index(part, trimmed)})
		}
		offset += len(part) + 1
	}
	return texts, nil
}

// Sync ends the implicit transaction.
func (s *scriptedSession) Sync(context.Context) error { return nil }

// Fail aborts an open transaction block.
func (s *scriptedSession) Fail(context.Context) error {
	if s.tx == 'T' {
		s.tx = 'E'
	}
	return nil
}

// TxStatus returns the transaction status.
func (s *scriptedSession) TxStatus() byte { return s.tx }

// Notices returns and clears the pending notices.
func (s *scriptedSession) Notices() []*sqlerr.Error {
	n := s.notices
	s.notices = nil
	return n
}

// Proxy returns nil.
func (s *scriptedSession) Proxy() *session.Proxy { return nil }

// Close unregisters the session.
func (s *scriptedSession) Close() error {
	s.engine.mu.Lock()
	delete(s.engine.sessions, s)
	s.engine.mu.Unlock()
	s.engine.Live.Add(-1)
	return nil
}

// Prepare parses a command.
func (s *scriptedSession) Prepare(_ context.Context, t session.Text, oids []uint32) (session.Statement, error) {
	words := strings.Fields(t.SQL)
	if s.tx == 'E' && words[0] != "rollback" {
		return nil, sqlerr.New(sqlerr.InFailedTransaction, "current transaction is aborted, commands ignored until end of "+
			"transaction block")
	}
	if words[0] == "bad" {
		return nil, sqlerr.New(sqlerr.UndefinedColumn, "column %q does not exist", "bad").At(t.Offset + 1)
	}
	st := &scriptedStatement{session: s, words: words, params: oids, offset: t.Offset}
	if words[0] == "param" && len(oids) == 0 {
		for _, w := range words[1:] {
			oid, err := strconv.ParseUint(w, 10, 32)
			if err != nil {
				return nil, sqlerr.New(sqlerr.InvalidText, "not a type: %s", w)
			}
			st.params = append(st.params, uint32(oid))
		}
	}
	s.engine.Live.Add(1)
	return st, nil
}
