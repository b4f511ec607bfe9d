package shadow

import (
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
)

// Earlier releases stored a message at its end, where the next commit can begin.
func TestCommitAtPositionOfOldMessageIsStored(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	d := start(t, dir)
	defer func() { d.Close() }()
	load(t, d, &numbers, 10)
	said := change.Tx{CommitLSN: 24, EndLSN: 24, Last: true,
		Changes: []change.Change{{Op: change.Message, After: row("p", "older")}}}
	if err := d.Append(t.Context(), []change.Tx{numberedTx(20), said}); err != nil {
		t.Fatal(err)
	}

	if err := d.Checkpoint(t.Context()); err != nil {
		t.Fatal(err)
	}
	said.CommitLSN--
	if err := d.Append(t.Context(), []change.Tx{said, numberedTx(24)}); err != nil {
		t.Fatal(err)
	}

	const log = "SELECT lsn, op, xid FROM log ORDER BY lsn, seq, xid"
	rows := "SELECT string_agg(id || '=' || v, ' ' ORDER BY id) FROM (" + source(t, d, history.Ref{OID: numbers.OID}) + ")"
	want, held := ask(t, d, log), ask(t, d, rows)
	if n := ask(t, d, "SELECT count(*) || ' ' || count(*) FILTER (op = 5) FROM log"); n != "5 1" {
		t.Fatalf("changes and messages in the log = %s, want 5 1:\n%s", n, want)
	}

	for _, checkpoint := range []bool{false, true} {
		if checkpoint {
			if err := d.Checkpoint(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		d.Close()
		if err := os.Remove(filepath.Join(dir, fileName)); err != nil {
			t.Fatal(err)
		}
		d = start(t, dir)
		if got := ask(t, d, log); got != want {
			t.Errorf("the rebuilt log is\n%s\nwant\n%s", got, want)
		}
		if got := ask(t, d, rows); got != held {
			t.Errorf("the rebuilt table has %s, want %s", got, held)
		}
	}
}
