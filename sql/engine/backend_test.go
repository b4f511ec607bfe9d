package engine

import (
	"context"
	"sync/atomic"
	"testing"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// strictMirror answers with the statement as its tag. A cancelled one fails with its transaction.
type strictMirror struct{ *fakeMirror }

func (m strictMirror) Execute(
	ctx context.Context, name string, params [][]byte, formats, resultFormats []int16,
) (result.Rows, error) {
	if err := ctx.Err(); err != nil {
		m.tx = 'E'
		return nil, sqlerr.From(err)
	}
	_, err := m.fakeMirror.Execute(ctx, name, params, formats, resultFormats)
	return newMemoryRows(nil, outcome{tag: name}), err
}

func TestCancelLeavesNoImplicitTransactionOpen(t *testing.T) {
	t.Parallel()
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct{ begin, end context.Context }{
		"BEGIN": {cancelled, t.Context()}, "COMMIT": {t.Context(), cancelled}, "both": {cancelled, cancelled},
	} {
		b := &backend{MirrorSession: strictMirror{&fakeMirror{tx: 'I'}}}
		err := b.beginImplicit(c.begin)
		ended := b.endImplicit(c.end)
		if err == nil {
			err = ended
		}
		if sqlerr.Code(err) != sqlerr.QueryCanceled || b.TxStatus() != 'I' {
			t.Errorf("%s: error = %v, transaction status = %c, want SQLSTATE 57014 and I", name, err, b.TxStatus())
		}
	}
}

// The fake server rejects any query for its settings.
func TestSettingsAreRereadOnlyAfterPossibleChanges(t *testing.T) {
	t.Parallel()
	for sql, asks := range map[string]bool{"BEGIN": false, "START TRANSACTION": false, "SET TimeZone = 'UTC'": true} {
		b := &backend{MirrorSession: strictMirror{&fakeMirror{tx: 'I'}}}
		p := &mirrorPortal{st: &mirrorStatement{s: &querySession{mirror: b}, name: sql}}
		if _, err := p.run(t.Context()); err != nil {
			t.Fatal(err)
		}
		n := names{mirror: b, cursors: map[string]*cursor{}, kept: new(atomic.Int64)}
		if err := n.Open(t.Context(), "portal", &foreshadowStatement{}); err != nil {
			t.Fatal(err)
		}
		if _, err := b.settings(t.Context()); (err != nil) != asks {
			t.Errorf("settings after %s: error = %v, want a new query = %t", sql, err, asks)
		}
	}
}
