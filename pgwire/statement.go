package pgwire

import (
	"context"

	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// statement is a reference-counted prepared statement.
type statement struct {
	session session.Statement // nil for an empty query
	refs    int               // references: its name, its portals and current callers
	trace   trace
	recode  func() // see recodes; may be nil
}

func (s *statement) release(c *client) {
	if s.refs--; s.refs <= 0 {
		c.release("statement", s.session)
	}
}

func (s *statement) params() []uint32 {
	if s.session == nil {
		return nil
	}
	return s.session.Params()
}

// useStatement looks up a statement created by Parse or by PREPARE. The caller must release it.
func (c *client) useStatement(ctx context.Context, name string) (*statement, error) {
	if s, known := c.statements[name]; known {
		s.refs++
		return s, nil
	}
	if name == "" {
		return nil, sqlerr.New(sqlerr.InvalidStatementName, "unnamed prepared statement does not exist")
	}
	prepared, err := c.sess.Prepared(ctx, name)
	if err != nil {
		return nil, err
	}
	if prepared == nil {
		return nil, unprepared(name)
	}
	return &statement{session: prepared, refs: 1}, nil
}

func unprepared(name string) error {
	return sqlerr.New(sqlerr.InvalidStatementName, "prepared statement %q does not exist", name).
		WithRoutine("FetchPreparedStatement")
}

// parsed returns a statement created by a Parse message, or nil.
func (c *client) parsed(name string) session.Statement {
	if s, ok := c.statements[name]; ok {
		return s.session
	}
	return nil
}

func (c *client) dropStatement(name string) {
	if s, ok := c.statements[name]; ok {
		delete(c.statements, name)
		s.release(c)
	}
}

func (c *client) dropStatements() {
	for name := range c.statements {
		c.dropStatement(name)
	}
}
