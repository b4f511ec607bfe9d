package table

import (
	"bytes"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"foreshadow/agent/shadow/change"
)

func TestPackedRowsRoundTripUnlessTruncated(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		_, row := anyRow(t)
		p := (&Pending{}).keep(PackRow([]byte{}, row))
		got, err := p.Values()
		if err != nil || got == nil || !slices.EqualFunc(got, row, func(a, b change.Value) bool {
			return a.State == b.State && bytes.Equal(a.Text, b.Text)
		}) {
			t.Fatalf("%v is unpacked as %v, %v", row, got, err)
		}

		var cols []int
		for i := range row {
			if rapid.Bool().Draw(t, "key") {
				cols = append(cols, i)
			}
		}

		if key := string(p.key(nil, cols)); key != keyOf(row, cols) {
			t.Errorf("columns %v of %v are %q, want %v", cols, row, key, keyOf(row, cols))
		}
		if n := len(row); n > 0 && row[n-1].State == change.Set {
			if got, err := p[:len(p)-1].Values(); err == nil {
				t.Errorf("without its last byte %v is unpacked as %v, want an error", row, got)
			}
		}
	})
}
