package kubernetes

import (
	"encoding/json"
	"errors"
	"testing"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/sql/sqlerr"
)

func TestWaitReasonQuotesKubernetes(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]string{
		`{}`: "the pod is starting",
		`{"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes are available"}]}`: "Unschedulable: 0/3 nodes are available",
		`{"containerStatuses": [{"state": {"waiting": {"reason": "ContainerCreating"}}}]}`:                                               "the pod is starting",
		`{"containerStatuses": [{"state": {"waiting": {"reason": "ImagePullBackOff", "message": "not found"}}}]}`:                        "ImagePullBackOff: not found",
		`{"containerStatuses": [{"state": {"waiting": {"reason": "CrashLoopBackOff"}},
			"lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137}}}]}`: "CrashLoopBackOff: PostgreSQL ended with OOMKilled",
	} {
		var p pod
		if err := json.Unmarshal([]byte(`{"status": `+status+`}`), &p); err != nil {
			t.Fatal(err)
		}
		if got := p.waitReason(); got != want || p.runs("") {
			t.Errorf("%s: %q, runs: %v; want %q and false", status, got, p.runs(""), want)
		}
	}
}

func TestTerminatingOrOutdatedPodIsNotRunning(t *testing.T) {
	t.Parallel()
	const ready = `"status": {"conditions": [{"type": "Ready", "status": "True"}]}`
	for text, want := range map[string]bool{
		`{"metadata": {"annotations": {"foreshadow/start": "ready"}}, ` + ready + `}`:                                                    true,
		`{"metadata": {"annotations": {"foreshadow/start": "loading"}}, ` + ready + `}`:                                                  false,
		`{"metadata": {"annotations": {"foreshadow/start": "ready"}, "deletionTimestamp": "2027-01-02T03:04:05Z"}, ` + ready + `}`:       false,
		`{"metadata": {"annotations": {"foreshadow/start": "ready"}}, "status": {"conditions": [{"type": "Ready", "status": "False"}]}}`: false,
	} {
		var p pod
		if err := json.Unmarshal([]byte(text), &p); err != nil || p.runs("ready") != want {
			t.Errorf("%s: runs = %v, %v; want %v", text, p.runs("ready"), err, want)
		}
	}
}

func TestPollRetriesOnlyTransientErrors(t *testing.T) {
	t.Parallel()
	answers := []error{errors.New("connection refused"), &api.Error{Code: 503, Reason: "ServiceUnavailable"},
		&api.Error{Code: 409, Reason: "Conflict"}, nil}
	asked := 0
	if err := poll(t.Context(), func() (bool, error) { asked++; return answers[asked-1] == nil, answers[asked-1] }); err != nil || asked != len(answers) {
		t.Errorf("poll = %v after %d calls, want success after %d", err, asked, len(answers))
	}
	forbidden := &api.Error{Code: 403, Reason: "Forbidden"}
	if err := poll(t.Context(), func() (bool, error) { return false, forbidden }); !api.Is(err, "Forbidden") {
		t.Errorf("poll = %v, want Forbidden", err)
	}
}

func TestRejectionHasDetailAndHint(t *testing.T) {
	t.Parallel()
	err := sqlerr.From(rejectionError(api.Resource{Plural: "persistentvolumeclaims", Namespace: "n"},
		&api.Error{Code: 403, Reason: "Forbidden", Message: "exceeded quota: small"}))
	if err.Code != sqlerr.ObjectNotInState || err.Detail != "exceeded quota: small" || err.Hint == "" {
		t.Errorf("error = %+v, want SQLSTATE 55000 with the API's message and a hint", err)
	}
}
