package shadow

import (
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// The copy that follows a rewrite can finish before the stream has reached the copy's position.
func TestTransitionFollowsRewriteWhileStreamIsBehindCopy(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, copiedID string
		refused        bool
	}{
		{name: "values kept", copiedID: "2"},
		{name: "values changed", copiedID: "200", refused: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			d := start(t, t.TempDir())
			defer d.Close()

			narrow, wide := items(), items()
			wide.Columns[0].TypeOID = types.Int8
			load(t, d, narrow, 10, row("1", "one", "1"), row("2", "two", "2"))
			put(t, d, 20, change.Change{Op: change.Delete, Relation: narrow, Before: row("1", "-", "-")})
			put(t, d, 30, change.Change{Op: change.Insert, Relation: wide, After: row("5000000000", "new", "3")})

			copied, err := d.Load(t.Context(), wide, 40, stamp(40), &table.Filter{LSN: 40, Xmin: 40, Xmax: 40})
			if err != nil {
				t.Fatal(err)
			}
			if err := addPart(copied, row(tc.copiedID, "two", "2"), row("5000000000", "new", "3")); err != nil {
				t.Fatal(err)
			}
			if err := copied.Commit(); err != nil {
				t.Fatal(err)
			}

			deletion := &history.Script{From: history.AsOf{LSN: 19}, To: history.AsOf{LSN: 20}}
			all, err := d.Transitions(t.Context(), deletion)
			if tc.refused {
				if sqlerr.Code(err) != sqlerr.FeatureNotSupported {
					t.Errorf("error = %v, want SQLSTATE %s", err, sqlerr.FeatureNotSupported)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			const want = "1|one\n2|two"
			if got := ask(t, d, "SELECT id, body FROM ("+all[0].Before+") ORDER BY id"); got != want {
				t.Errorf("rows before the deletion = %q, want %q", got, want)
			}
		})
	}
}
