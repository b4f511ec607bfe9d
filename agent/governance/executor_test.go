package governance

import (
	"encoding/json"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/plan"
	"foreshadow/agent/successor"
	"foreshadow/cluster/state"
)

// Plans as earlier releases stored them.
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

// Before version 6 of the state, all of these plans belonged to CreateInstance requests.
func TestStoredPlansKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]state.Kind{
		storedInstance + `}`: state.CreateInstance,
		storedInstance + `,"apply":{"script":"DROP TABLE t"}}`:              state.CreateInstance,
		storedInstance + `,"apply":{"script":"DROP TABLE t","drop":true}}`:  state.TestRelease,
		storedInstance + `,"apply":{"script":"","drop":true,"upgrade":18}}`: state.TestUpgrade,
		storedSuccessor: state.CreateSuccessor,
	} {
		r := state.Request{Kind: state.CreateInstance, Plan: text}
		if got := r.Interpreted().Kind; got != want {
			t.Errorf("%s: kind = %s, want %s", text, got, want)
		}

		parse := func(text string) (any, error) {
			if want == state.CreateSuccessor {
				return successor.ParseConfig(text)
			}
			return plan.ParseConfig(text)
		}
		plan, err := parse(text)
		if again, _ := json.Marshal(plan); err != nil || string(again) != text {
			t.Errorf("%T is encoded as\n%s, %v; want\n%s", plan, again, err, text)
		}
		if _, err := parse(strings.Replace(text, "{", `{"unknown":1,`, 1)); err == nil {
			t.Errorf("%T with an unknown field was accepted", plan)
		}
	}
}

func TestAlterationWithUnknownKeyIsNotExecuted(t *testing.T) {
	t.Parallel()
	r := state.Request{Kind: state.AlterInstance, Args: map[string]string{"ttl": "1 day"}, Plan: `{"ttl":"1 day","wipe":true}`}
	if _, err := new(Executor).alterInstance(t.Context(), r); err == nil || !strings.Contains(err.Error(), "wipe") {
		t.Errorf("error = %v, want one that names the key", err)
	}
}
