package kubernetes

import (
	"encoding/json"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
)

func TestSchedulingReachesBothKindsOfWorkload(t *testing.T) {
	t.Parallel()
	s, err := ParseScheduling([]string{"pool=1"}, []string{"a=b:NoSchedule", "spot", "*:NoExecute"}, []string{"app=db"})
	if err != nil {
		t.Fatal(err)
	}
	o := objects{Place: Place{Scheduling: s, CPURequest: 250}, CPU: 2, Settings: map[string]string{}}

	for _, kind := range []string{"statefulsets", "clusters"} {
		object, err := o.render(api.Resource{Plural: kind})
		if err != nil {
			t.Fatal(err)
		}
		got, _ := json.Marshal(object)
		for _, want := range []string{`"nodeSelector":{"pool":"1"}`, `"matchLabels":{"app":"db"}`,
			`AntiAffinity":{"preferredDuringSchedulingIgnoredDuringExecution":[{"podAffinityTerm":`, `"weight":100}]}`,
			`{"effect":"NoSchedule","key":"a","operator":"Equal","value":"b"}`, `{"key":"spot","operator":"Exists"}`,
			`{"effect":"NoExecute","operator":"Exists"}`, `"requests":{"cpu":"250m"`, `"limits":{"cpu":"2"`} {
			if !strings.Contains(string(got), want) {
				t.Errorf("%s = %s, want %s in it", kind, got, want)
			}
		}
	}
}

func TestMalformedSchedulingIsRejected(t *testing.T) {
	t.Parallel()
	for _, in := range [][3][]string{{0: {"pool"}}, {1: {"a:Never"}}, {1: {"*=b"}}, {2: {"a b=c"}}} {
		if got, err := ParseScheduling(in[0], in[1], in[2]); err == nil {
			t.Errorf("ParseScheduling(%q) = %v, want an error", in, got)
		}
	}
}
