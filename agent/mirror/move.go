package mirror

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

// moveTimeout bounds a session's move to a new server. The move ignores the statement's context: the session has
// already left the old server, so a statement timeout or cancellation would otherwise end the session.
const moveTimeout = time.Minute

// setting is session state to replay on a new backend: a setting, or a statement such as PREPARE or LISTEN.
type setting struct{ kind, name, value string }

// ensureBackend gives the session a backend on the current server. An idle session on an old server moves with its
// settings, SQL-level prepared statements and LISTENs. Other statements are prepared again on their next use.
func (s *Session) ensureBackend(ctx context.Context) error {
	w, g := &s.wire, s.mirror.generation()
	if w.be != nil && (w.be.server == g || g == nil || !w.idle()) {
		return nil
	}
	if g == nil {
		return unavailable(errNotReady)
	}

	if w.be != nil {
		if err := s.leaveBackend(); err != nil || w.be != nil {
			return err
		}
	}
	if g = s.mirror.hold(); g == nil {
		return unavailable(errNotReady)
	}

	moving, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveTimeout)
	err := w.connect(moving, g, s.startup)
	cancel()
	s.mirror.release(g)
	if err != nil && ctx.Err() != nil {
		return sqlerr.From(ctx.Err()) // the next statement tries again
	}
	if err != nil {
		w.dead = sqlerr.From(err)
		return w.dead
	}
	w.epoch++
	w.txEpoch++
	return s.restoreState()
}

// leaveBackend saves the session's state and closes its backend, unless it has a held cursor, temporary tables, or custom
// settings whose names are not known.
func (s *Session) leaveBackend() error {
	if s.unnamed {
		return nil
	}
	rows, err := s.query(sqlFile("session_state"), strings.Join(slices.Collect(maps.Keys(s.custom)), ","))
	if err != nil {
		return err
	}
	if err := s.wire.sync(); err != nil {
		return err
	}
	saved := make([]setting, len(rows))
	for i, row := range rows {
		if saved[i] = (setting{*row[0], *row[1], *row[2]}); saved[i].kind == "stay" {
			return nil
		}
	}
	s.saved = saved
	s.wire.leave()
	return nil
}

// restoreState replays the saved state on the new backend. A failure, such as a PREPARE on a dropped table, becomes a
// warning. Failing to set the role ends the session, which would otherwise continue with its login's privileges.
func (s *Session) restoreState() error {
	for _, item := range s.saved {
		err := s.reapply(item)
		if s.wire.dead != nil {
			return s.wire.dead
		}
		if err != nil && item.name == "role" {
			return s.wire.terminate(fatal(sqlerr.New(sqlerr.InvalidAuthorization, "role \"%s\" can no longer be set", item.value).
				WithDetail("%v", err).WithHint("Connect again.")))
		}
		if err != nil {
			e := sqlerr.New("01000", "%s %q was lost because the schema has changed", item.kind, item.name).WithDetail("%v", err)
			e.Severity = "WARNING"
			s.wire.notices = append(s.wire.notices, e)
		}
	}
	s.saved = nil
	return nil
}

func (s *Session) reapply(item setting) (err error) {
	s.wire.ran = true
	if item.kind == "setting" {
		_, err = s.query("SELECT pg_catalog.set_config($1, $2, false)", item.name, item.value)
	} else {
		_, err = s.query(item.value)
		s.deallocate(s.own[item.value])
		delete(s.own, item.value)
	}
	if err != nil {
		return err
	}
	return s.wire.sync()
}

// moveOff moves an idle session off an old server without waiting for its next statement.
func (s *Session) moveOff(g *generation) {
	w := &s.wire
	if !w.mu.TryLock() {
		return
	}
	defer w.mu.Unlock()
	if w.be != nil && w.be.server == g && w.idle() {
		_ = s.leaveBackend() // after an error, the session has ended or stays on g
	}
}

// asOfSetting is always carried over, however it was set.
const asOfSetting = "foreshadow.as_of"
