package engine

import (
	"context"
	"strings"

	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
)

// declareStatement is DECLARE CURSOR for a query over the shadow.
type declareStatement struct {
	s          *querySession
	declared   rewrite.Declared
	text, head string // head is the text before the query
}

func (s *querySession) prepareDeclare(ctx context.Context, p *parsed, d rewrite.Declared) (session.Statement, error) {
	query := p.inner()
	st, err := s.prepareInner(ctx, p, query)
	if err != nil {
		return nil, err
	}
	declare := &declareStatement{s, d, p.text.SQL, strings.TrimSuffix(p.text.SQL, query.SQL)}
	return &outerStatement{Statement: st, start: declare.start}, nil
}

// start opens a placeholder cursor on the mirror, which validates the name and transaction state, and then opens the
// query on the shadow.
func (d *declareStatement) start(ctx context.Context, p *outerPortal) (result.Rows, error) {
	mirror := d.s.mirror
	// From PostgreSQL 18, the engine's preceding queries would count as a transaction block.
	if mirror.TxStatus() == 'I' && d.s.schema.restartable() {
		if err := mirror.Sync(ctx); err != nil {
			return nil, err
		}
	}
	mirror.begun, mirror.block = true, "" // restarting the transaction would lose the placeholder

	// The placeholder's query supports backward scans, like most queries, so that pg_cursors shows it as scrollable.
	text := d.s.names.placeholder(d.head+" SELECT FROM pg_catalog.generate_series(1, 0)", d.text)
	if err := mirror.run(ctx, text); err != nil {
		return nil, err
	}
	place(p.Portal, d.overCopies)
	rows, err := p.Portal.Rows(ctx)
	if err != nil {
		return nil, err
	}

	if onMirror(rows) {
		return &memoryRows{tag: "DECLARE CURSOR"}, rows.Close()
	}
	result.Pause(rows)
	p.released = true
	d.s.names.hold(&cursor{name: d.declared.Cursor, text: text, fields: p.Portal.Fields(), rows: rows, portal: p.Portal,
		scroll: !d.declared.NoScroll, implicitScroll: !d.declared.Scroll, binary: d.declared.Binary})
	return &memoryRows{tag: "DECLARE CURSOR"}, nil
}

// overCopies replaces the placeholder with a real cursor on the mirror over the copied rows.
func (d *declareStatement) overCopies(
	ctx context.Context, l *fallbackQuery, values [][]byte, formats, _ []int16,
) error {
	d.s.mirror.Drop(d.declared.Cursor)
	return d.s.mirror.runOnce(ctx, d.s.names.placeholder(d.head+" "+l.text, d.text), l.oids, values, formats)
}
