package governance

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

// Plans as they were stored before the plan types existed.
const (
	storedInstance = `{"name":"next","source":"shop","backend":"local","planned_at":"2026-01-02T03:04:05Z",` +
		`"horizon":"2026-04-02T03:04:05Z","ttl_seconds":86400,"forecast_run":7,` +
		`"instance_size":{"cpu":2,"memory_bytes":1024,"settings":{"work_mem":"4MB"}},` +
		`"storage_capacity":{"estimate_bytes":10,"max_bytes":20},` +
		`"network_configuration":{"listen":"unix socket","database":"shop","max_connections":100,"approvers_read":true},` +
		`"data_seed":{"source":"shadow","lsn":"0/10","fidelity":"full","quantile":0.5,"random_seed":1,"growth":[]},` +
		`"cost":{"rows":1,"disk_bytes":10,"memory_bytes":1024,"build_seconds":1}`
	storedSuccessor = `{"role":"successor","name":"next","source":"shop","planned_at":"2026-01-02T03:04:05Z",` +
		`"horizon":"2026-04-02T03:04:05Z","primary":{"system_id":"1","version":"17","where":"db1"},` +
		`"size":{"now_bytes":1,"at_horizon_bytes":2,"quantile":0.9,"needed_bytes":3,"free_bytes":4},` +
		`"machine":{"dir":"/next","listen":"db1:5433","prewarm":true,"cpu":2,"memory_bytes":1024,"settings":{}},` +
		`"burden":{"slot":"next","wal_keep_bytes":1,"rate_bytes_per_second":0,"connections":2},"access":"","notes":[]}`
)

// TestBuildPlans checks that stored plans decode to their types, and that each type encodes to the same bytes again.
// Agents of the previous release can therefore read new plans: they reject any field that they do not know.
func TestBuildPlans(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]buildPlan{
		storedInstance + `}`: instancePlan{},
		storedInstance + `,"apply":{"script":"DROP TABLE t"}}`:                                          instancePlan{},
		storedInstance + `,"apply":{"script":"DROP TABLE t","with":{"transaction":"off"},"drop":true}}`: releaseTestPlan{},
		storedSuccessor: successorPlan{},
	} {
		plan, err := decodeBuildPlan(text)
		if err != nil || reflect.TypeOf(plan) != reflect.TypeOf(want) {
			t.Fatalf("%s: got %T, %v; want %T", text, plan, err, want)
		}
		if again, err := json.Marshal(plan); err != nil || string(again) != text {
			t.Errorf("%T is encoded as\n%s, %v; want\n%s", plan, again, err, text)
		}
		if _, err := decodeBuildPlan(strings.Replace(text, "{", `{"unknown":1,`, 1)); err == nil {
			t.Errorf("%T with an unknown field was accepted", plan)
		}
	}
	if _, err := decodeBuildPlan("not JSON"); err == nil {
		t.Error("invalid JSON was accepted")
	}
}
