package parse

import (
	"reflect"
	"testing"
	"time"

	"foreshadow/sql/ast"
)

func TestFinishTakesOptionalCPUWaits(t *testing.T) {
	t.Parallel()
	for clause, waits := range map[string][]ast.CPUWait{
		"":                        nil,
		"WAITED (1000 1, 0 1000)": {{Ago: time.Second, Length: time.Millisecond}, {Length: time.Second}},
	} {
		got, err := Statement("FINISH TEST RELEASE EXIT 1 " + clause)
		if want := (ast.FinishTest{Status: 1, Waits: waits}); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v; want %+v", clause, got, err, want)
		}
	}
}
