package kubetest

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestKubernetes has a deployment's pod made by the controllers and put on a node by the scheduler.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	p := Start(t)
	p.Node(t, "one")
	p.Apply(t, "/apis/apps/v1/namespaces/default/deployments/web", `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {
  selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: web}]}}}}`)
	for end := time.Now().Add(startTimeout); ; time.Sleep(100 * time.Millisecond) {
		_, text, err := p.Do(http.MethodGet, "/api/v1/namespaces/default/pods", nil)
		if err == nil && strings.Contains(string(text), `"nodeName":"one"`) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("no pod was put on the node: %s %v", text, err)
		}
	}
}
