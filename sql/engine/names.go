package engine

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"

	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
)

// names tracks a session's cursors, portals and prepared statements over the shadow. Each has a placeholder of the same
// name on the mirror, so that PostgreSQL determines its lifetime, name conflicts, and the contents of pg_cursors and
// pg_prepared_statements.
type names struct {
	mirror     *backend
	cursors    map[string]*cursor // includes portals, which share the namespace
	statements map[string]*prepared
	sent       func(string) session.Statement // looks up statements from Parse messages; nil without a connection
	prepares   bool                           // PREPARE has been used in this session
	kept       *atomic.Int64                  // bytes buffered by the scrollable cursors of all sessions
	serial     int
	ending     bool // a statement may have closed cursors within the transaction
}

// placeholder makes a placeholder's text unique, and appends the client's text for PostgreSQL to display.
func (n *names) placeholder(sql, original string) string {
	n.serial++
	return sql + " -- foreshadow " + strconv.Itoa(n.serial) + ": " +
		strings.TrimSpace(strings.NewReplacer("\n", " ", "\r", " ").Replace(original))
}

// hold registers a cursor, replacing any with the same name.
func (n *names) hold(c *cursor) {
	n.forget(c.name)
	c.kept = n.kept
	n.cursors[c.name] = c
}

func (n *names) forget(name string) {
	if c := n.cursors[name]; c != nil {
		c.close()
		delete(n.cursors, name)
	}
}

func (n *names) close() {
	for name := range n.cursors {
		n.forget(name)
	}
}

// cursor returns a shadow cursor if its placeholder still exists on the mirror.
func (n *names) cursor(ctx context.Context, name string) (*cursor, error) {
	c := n.cursors[name]
	if c == nil {
		return nil, nil
	}
	const alive = "SELECT 1 FROM pg_catalog.pg_cursor() WHERE name = $1 AND statement = $2"
	found, err := n.mirror.Query(ctx, alive, name, c.text)
	if err != nil || len(found) > 0 {
		return c, err
	}
	n.forget(name)
	return nil, nil
}

// startedCursor is like cursor, but also starts the query. It returns nil if the cursor is on the mirror or falls back
// to it.
func (n *names) startedCursor(ctx context.Context, name string) (*cursor, error) {
	c, err := n.cursor(ctx, name)
	if c == nil || c.rows != nil || c.failed || err != nil {
		return c, err
	}
	rows, err := c.portal.Rows(ctx)
	if err != nil {
		c.failed = true
		return nil, err
	}
	if onMirror(rows) {
		delete(n.cursors, name)
		return nil, rows.Close()
	}
	c.rows = rows
	return c, nil
}

// sweep closes the cursors whose placeholders are gone. It queries the mirror only if that is possible.
func (n *names) sweep(ctx context.Context) error {
	tx := n.mirror.TxStatus()
	if len(n.cursors) == 0 || tx == 'E' || tx == 'T' && !n.ending {
		return nil
	}
	n.ending = false
	for name := range n.cursors {
		if _, err := n.cursor(ctx, name); err != nil {
			return err
		}
	}
	return n.mirror.Sync(ctx)
}

// Cursor returns the columns that a FETCH would return.
func (n *names) Cursor(ctx context.Context, name string) ([]result.Field, error) {
	c, err := n.cursor(ctx, name)
	if err != nil {
		return nil, err
	}
	if c != nil {
		return c.fields, nil
	}
	return n.mirror.fieldsOf(ctx, "FETCH "+quote.Ident(name), nil)
}

// Open creates a named portal on the mirror: the real one if the statement runs there, and otherwise a placeholder.
func (n *names) Open(ctx context.Context, name string, p session.Portal) error {
	if m, ok := p.(*mirrorPortal); ok {
		return m.open(ctx, name)
	}
	original := ""
	switch p := p.(type) {
	case *shadowPortal:
		original = p.st.text.SQL
	case *foreshadowStatement:
		original = p.text
	}

	text := n.placeholder("SELECT WHERE false", original)
	standIn, _, _, err := n.mirror.Prepare(ctx, text, nil)
	if err != nil {
		return withoutPosition(err)
	}
	defer n.mirror.Deallocate(standIn)

	if err := n.mirror.MirrorSession.Open(ctx, name, standIn, nil, nil, nil); err != nil { // changes no setting
		return withoutPosition(err)
	}
	place(p, func(ctx context.Context, l *fallbackQuery, values [][]byte, formats, resultFormats []int16) error {
		n.mirror.Drop(name)
		return n.mirror.Open(ctx, name, l.name, values, formats, resultFormats)
	})
	n.hold(&cursor{name: name, text: text, fields: p.Fields(), portal: p})
	return nil
}

// Fetch continues a portal or cursor.
func (n *names) Fetch(ctx context.Context, name string, limit int64) (result.Rows, error) {
	if n.mirror.TxStatus() == 'E' {
		return nil, errAborted
	}
	c, err := n.startedCursor(ctx, name)
	if err != nil {
		return nil, err
	}
	if c == nil {
		rows, err := n.mirror.Fetch(ctx, name, limit)
		if err != nil {
			return nil, err
		}
		return &checkedRows{Rows: rows, mirror: n.mirror}, nil
	}

	f := rewrite.Fetch{Cursor: name, Count: limit}
	if limit == 0 {
		f.Count = rewrite.All
	}
	rows, err := (&fetchPortal{mirror: n.mirror, c: c, fetch: f}).Rows(ctx)
	if err != nil {
		return nil, err
	}
	return &executedRows{Rows: rows, c: c}, nil
}

// executedRows are the rows of one Execute message.
type executedRows struct {
	result.Rows
	c *cursor
}

// Tag returns the statement's tag with the row count of this Execute.
func (r *executedRows) Tag() string {
	_, count, _ := strings.Cut(r.Rows.Tag(), " ")
	if word, _, counts := strings.Cut(r.c.rows.Tag(), " "); counts {
		return word + " " + count
	}
	return r.c.rows.Tag()
}

func (n *names) Drop(name string) {
	n.forget(name)
	n.mirror.Drop(name)
}

// placer opens a fallback query as a cursor or portal on the mirror instead of running it.
type placer func(ctx context.Context, l *fallbackQuery, values [][]byte, formats, resultFormats []int16) error

// place sets the placer to use if the query falls back to PostgreSQL.
func place(p session.Portal, to placer) {
	switch p := p.(type) {
	case *shadowPortal:
		p.place = to
	case *executePortal:
		p.place = to
	}
}

// placed is the sentinel result of a query that a placer has opened on the mirror.
var placed = &memoryRows{}

func onMirror(rows result.Rows) bool {
	s, ok := rows.(*shadowRows)
	return ok && s.Rows == placed
}
