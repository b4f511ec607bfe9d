package pgwire

import "foreshadow/sql/sqlerr"

var (
	errEnded      = sqlerr.New(sqlerr.AdminShutdown, "terminating connection because its login has changed")
	errTerminated = sqlerr.New(sqlerr.AdminShutdown, "terminating connection due to administrator command")
)

// TerminateUser terminates the connections of a user whose login was changed or dropped, even during a statement.
func (s *Server) TerminateUser(user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.keys {
		if c.startup.User == user {
			c.end(errEnded)
		}
	}
}

func (c *conn) end(why *sqlerr.Error) {
	c.ended.Store(why)
	_ = c.raw.SetReadDeadline(expiredDeadline)
	c.work.cancel()
}

// signal implements pg_cancel_backend() and pg_terminate_backend().
func (c *conn) signal(ends bool) {
	if ends {
		c.end(errTerminated)
		return
	}
	c.work.cancel()
}
