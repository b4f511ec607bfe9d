package cli

import (
	"strings"
	"testing"
)

// releasedAddresses are the addresses in docs/ that a release prints or installs. Users keep their copies of alerts,
// charts and service files, so never remove an entry.
var releasedAddresses = []string{
	"alerts.md",     // alerts.yaml
	"benchmarks.md", // the demo of 0.1.2
	"kubernetes.md", // the chart's README and snippets
	"kubernetes.md#in-every-pod-of-a-cluster",
	"monitoring.md", // alerts.yaml
	"operating.md",  // the service file

	// The runbook_url of each alert
	"alerts.md#foreshadowbehind",
	"alerts.md#foreshadowcapturestopped",
	"alerts.md#foreshadowcertificateends",
	"alerts.md#foreshadowcommitslost",
	"alerts.md#foreshadowdisknearlyfull",
	"alerts.md#foreshadowdown",
	"alerts.md#foreshadowforecastsold",
	"alerts.md#foreshadowgap",
	"alerts.md#foreshadowlimitnear",
	"alerts.md#foreshadowlogkept",
	"alerts.md#foreshadownearlynoconnections",
	"alerts.md#foreshadownobodytold",
	"alerts.md#foreshadownocopy",
	"alerts.md#foreshadownoowner",
	"alerts.md#foreshadowpolicyidle",
	"alerts.md#foreshadowrowsdiffer",
	"alerts.md#foreshadowsuccessornotready",
	"alerts.md#foreshadowundecided",
}

// movedPages maps each page that only keeps a released address to the page that has its contents.
var movedPages = map[string]string{
	"benchmarks.md": "reference/benchmarks.md",
	"kubernetes.md": "operate/kubernetes.md",
	"monitoring.md": "operate/monitoring.md",
	"operating.md":  "operate/operating.md",
}

func TestDocsKeepReleasedAddresses(t *testing.T) {
	t.Parallel()
	checkReleasedAddresses(t, "../..")
	for old, current := range movedPages {
		if !strings.Contains(read(t, "../../docs/"+old), "]("+current+")") {
			t.Errorf("docs/%s does not link to %s", old, current)
		}
	}
}

// checkReleasedAddresses resolves the addresses in the manual below root.
func checkReleasedAddresses(t *testing.T, root string) {
	t.Helper()
	for _, address := range releasedAddresses {
		if err := resolveLink(root+"/docs/README.md", address); err != nil {
			t.Errorf("a release prints docs/%s: %v", address, err)
		}
	}
}
