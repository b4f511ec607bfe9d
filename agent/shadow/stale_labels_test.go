package shadow

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

func TestOutdatedLabelIsTranslatedOrTableCopiedAgain(t *testing.T) {
	t.Parallel()
	const enum, regclass = 20_000, 2205

	// A step is a look that shows the texts of the values, with * after one that was written anew, or a DELETE, or an INSERT by a
	// transaction: "new" has begun after the last look, "open" before the first step, "stale" is new on a server
	// that keeps old texts, and "both" open on such a one.
	for name, c := range map[string]struct {
		typ   uint32
		steps string
		want  string // the stored text; empty if the table is copied again
		log   string // where that is sure
	}{
		"renamed while open":              {enum, "look x b; open a", "x", "x"},
		"renamed before an upgrade":       {enum, "look x b; upgrade; open a", "x", "x"},
		"renamed in a lost commit":        {enum, "lose x; open a", "a", "a"},
		"renamed twice while open":        {enum, "look x b; look y b; open a", "y", "y"},
		"renamed, from a stale cache":     {enum, "look x b; stale a", "x", "x"},
		"another one renamed":             {enum, "look x b; open b", "b", "b"},
		"added again":                     {enum, "look x b; look x b a; new a", "a", "a"},
		"added again, from a stale cache": {enum, "look x b; look x b a; stale a", "a", "a"},
		"added again before the look":     {enum, "look x b; new a; look x b a", "", "a"},
		"added again while open":          {enum, "look x b; look x b a; open a", "", "a"},
		"added again while open there":    {enum, "look x b; look x b a; both a", "", "a"},
		"added again and renamed":         {enum, "look x b; new a; look x b y", "", "a"},
		"passed through another value":    {enum, "new a; look x y", "", "a"},
		"unseen and deleted":              {enum, "new tmp; delete tmp; look z b", "", "tmp"},
		"unseen, while open":              {enum, "look z b; open tmp", "", "tmp"},
		"taken back":                      {enum, "new tmp; look a* b", "", "tmp"},
		"taken back while open":           {enum, "look a* b; open tmp", "", "tmp"},
		"taken back, and not used":        {enum, "new b; look a* b", "b", "b"},
		"another name used again":         {regclass, "new a; look a x b", "a", "a"},
		"another name, while open":        {regclass, "look a x b; open a", "a", "a"},
		"its name used again":             {regclass, "new b; look a x b", "", "b"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			d := start(t, dir)
			defer func() { d.Close() }()

			rel := &change.Relation{OID: 1, Schema: "public", Name: "t", Identity: change.IdentityDefault, Columns: []change.Column{
				{Name: "id", TypeOID: types.Int4, TypMod: -1, Key: true, AttNum: 1}, {Name: "v", TypeOID: c.typ, TypMod: -1, AttNum: 2}}}
			load(t, d, rel, 10)
			var inserted history.LSN
			for i, step := range strings.Split("look a b; "+c.steps, "; ") {
				words, at := strings.Fields(step), history.LSN(1000*(i+1))
				var err error
				switch words[0] {
				case "upgrade": // from a release that noted less
					err = d.Advance(t.Context(), at)
					d.mu.Lock() // the background also uses the writer connection
					err = errors.Join(err, d.file.w.Exec(`UPDATE meta SET value = '{"Texts":{"20000":{"a":"x"}}}' WHERE key = 'renamed'`))
					d.mu.Unlock()
					err = errors.Join(err, d.Close())
					d = start(t, dir)
				case "lose": // a poll's commit fails after the rename was recorded in memory
					err = d.Seal() // otherwise the rebuild below would need a checkpoint
					d.mu.Lock()
					putText(d.old.Texts, c.typ, "a", words[1])
					d.old.Until = at
					d.file.db.Load().Invalidate() // before a background job can commit the rename
					d.mu.Unlock()
					forceReopen(t, d)
				case "look":
					now := change.Labels{LSN: at, Texts: map[uint32]map[uint32]string{c.typ: {}}, Written: map[uint32]uint32{}}
					for n, text := range words[1:] {
						now.Texts[c.typ][uint32(n)], now.Written[uint32(n)] = strings.TrimSuffix(text, "*"), uint32(len(text))
					}
					err = d.Relabel(t.Context(), now)
					d.CatalogPolled(table.Mark{LSN: at, Time: stamp(at)})
				default:
					first := map[string]history.LSN{"new": at - 1, "open": 1001, "stale": at - 1, "both": 1001}[words[0]]
					c := change.Change{Op: change.Insert, Relation: rel, After: row("1", words[1])}
					if words[0] == "delete" {
						c = change.Change{Op: change.Delete, Relation: rel, Before: row("1", "-")}
					} else {
						inserted = at
					}
					err = d.Append(t.Context(), []change.Tx{{XID: 7, FirstLSN: first, Stale: words[0] == "stale" || words[0] == "both", CommitLSN: at, EndLSN: at + 1, CommitTime: stamp(at), Last: true,
						Changes: []change.Change{c}}})
				}
				if err != nil {
					t.Fatal(err)
				}
			}

			holds := func() {
				t.Helper()
				if again := len(d.Unsynced()) > 0; again != (c.want == "") {
					t.Errorf("copied again: %v; want %t", again, !again)
				} else if !again {
					shows(t, d, history.Ref{OID: 1}, "1|"+c.want)
				}
				if got, want := ask(t, d, "SELECT after FROM log WHERE op = 1"), fmt.Sprintf(`{"id": 1, "v": %q}`, c.log); got != want {
					t.Errorf("the log has %s, want %q", got, want)
				}
			}

			holds()
			d.Close()
			if err := removeFile(dir, fileName); err != nil {
				t.Fatal(err)
			}
			d = start(t, dir)
			holds()
			if c.want == "" {
				load(t, d, rel, 9000)
				if _, err := d.Source(t.Context(), history.Ref{OID: 1, AsOf: history.AsOf{Time: stamp(inserted + 5)}}); sqlerr.Code(err) != sqlerr.SnapshotTooOld {
					t.Errorf("the time after the INSERT: %v; want SQLSTATE %s", err, sqlerr.SnapshotTooOld)
				}
			}
		})
	}
}

func TestSwappedLabelsCauseRereadOfUnloggedTable(t *testing.T) {
	t.Parallel()
	d := start(t, t.TempDir())
	defer d.Close()
	rel := &change.Relation{OID: 1, Schema: "public", Name: "t", Columns: []change.Column{
		{Name: "id", TypeOID: types.Int4, TypMod: -1, AttNum: 1}, {Name: "v", TypeOID: 20_000, TypMod: -1, AttNum: 2}}}
	for i, texts := range []map[uint32]string{{1: "a", 2: "b"}, {1: "b", 2: "a"}} {
		if err := d.Relabel(t.Context(), change.Labels{Texts: map[uint32]map[uint32]string{20_000: texts}}); err != nil {
			t.Fatal(err)
		}
		if unread := d.Unread(); len(unread) != i {
			t.Errorf("after %d swaps these are read again: %v; want %v", i, unread, i)
		}
		if _, err := renewal(t, d, rel, false, 10, row("1", "b")); err != nil { // the log of an idle primary stands still
			t.Fatal(err)
		}
	}
	shows(t, d, history.Ref{OID: 1}, "1|b")
}

func TestOnlySingleAttributeChangesAreUnambiguous(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		now  []int16
		want bool
	}{{[]int16{1, 2, 3}, true}, {[]int16{2}, true}, {[]int16{1, 2, 4}, false}, {[]int16{1, 3}, false}, {[]int16{1, 2, 3, 4}, false}, {[]int16{3}, false}} {
		if oneStep([]int16{1, 2}, c.now) != c.want {
			t.Errorf("oneStep([1 2], %v) = %v; want %v", c.now, !c.want, c.want)
		}
	}
}
