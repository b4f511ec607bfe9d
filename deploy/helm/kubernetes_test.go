//go:build kubernetes

package helm

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"foreshadow/agent/orchestrator/host/kubernetes/kubetest"
	"foreshadow/cluster/pace/pacetest"
)

// TestKubernetesChartInstallsUpgradesAndUninstalls installs the values in ci/ with Helm 3 and 4 on a real API server,
// in namespaces that admit only restricted pods. An upgrade keeps what was generated; what the manual says stays after
// uninstalling does.
func TestKubernetesChartInstallsUpgradesAndUninstalls(t *testing.T) {
	plane := kubetest.Start(t)
	t.Setenv("KUBECONFIG", plane.Kubeconfig)
	for _, kind := range []string{"monitoring.coreos.com/ServiceMonitor", "monitoring.coreos.com/PrometheusRule", "cert-manager.io/Issuer", "cert-manager.io/Certificate"} {
		define(t, plane, kind)
	}
	plane.Apply(t, "/api/v1/namespaces/instances", "{apiVersion: v1, kind: Namespace, metadata: {name: instances}}")
	for _, helm := range []int{4, 3} {
		for name, file := range examples(t) {
			t.Run(fmt.Sprintf("helm%d/%s", helm, name), func(t *testing.T) { install(t, plane, helm, name, file) })
		}
	}
}

// noPulls keeps the pods unscheduled, because the examples name images and servers that do not exist.
const noPulls = "nodeSelector.absent=label"

// define makes a kind of resource whose fields are not checked.
func define(t *testing.T, plane *kubetest.ControlPlane, kind string) {
	t.Helper()
	group, kind, _ := strings.Cut(kind, "/")
	plural := strings.ToLower(kind) + "s"
	plane.Apply(t, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+plural+"."+group, fmt.Sprintf(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.%[2]s}
spec:
  group: %[2]s
  scope: Namespaced
  names: {plural: %[1]s, kind: %[3]s}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}`, plural, group, kind))
}

func install(t *testing.T, plane *kubetest.ControlPlane, helm int, name, file string) {
	namespace := plane.Namespace(t)
	program := kubetest.Helm(helm)
	args := func(command string, more ...string) []string {
		return append([]string{command, "shop", "-n", namespace}, more...)
	}
	run(t, program, args("install", "foreshadow", "-f", file, "--dry-run=server")...)
	run(t, program, args("install", "foreshadow", "-f", file, "--set", noPulls)...)
	defer func() {
		if t.Failed() {
			t.Logf("events: %v", list(t, plane, namespace, "events"))
		}
	}()
	pacetest.Eventually(t, "a pod is admitted", func() bool {
		return len(list(t, plane, namespace, "pods")) > 0
	})

	made := list(t, plane, namespace, "secrets")
	for _, o := range documents(t, run(t, program, args("template", "foreshadow", "-f", file, "--kube-version", "1.34.0")...)) {
		if o["kind"] == "Secret" {
			keepsSecret(t, plane, namespace, o)
		}
	}

	run(t, program, args("upgrade", "foreshadow", "-f", file, "--set", noPulls+",podLabels.upgraded=yes")...)
	for secret, data := range made {
		if now := list(t, plane, namespace, "secrets")[secret]; now != data && !strings.HasPrefix(secret, "sh.helm.") {
			t.Errorf("an upgrade changed the secret %s", secret)
		}
	}

	run(t, program, args("uninstall")...)
	if name == "everything" { // it says Delete
		return
	}
	if len(list(t, plane, namespace, "persistentvolumeclaims")) == 0 {
		t.Error("no volume is left")
	}

	kept := list(t, plane, namespace, "secrets")
	maps.DeleteFunc(made, func(secret, _ string) bool { return strings.HasPrefix(secret, "sh.helm.") })
	if !maps.Equal(kept, made) {
		t.Errorf("of %d secrets that were made, %d are left", len(made), len(kept))
	}
}

// keepsSecret applies a secret as tools do that know only the output of `helm template`.
func keepsSecret(t *testing.T, plane *kubetest.ControlPlane, namespace string, secret map[string]any) {
	t.Helper()
	text, err := yaml.Marshal(secret)
	if err != nil {
		t.Fatal(err)
	}
	name := secret["metadata"].(map[string]any)["name"].(string)
	status, said, err := plane.Do(http.MethodPatch, "/api/v1/namespaces/"+namespace+"/secrets/"+name+"?fieldManager=other&force=true", text)
	if err != nil || status != http.StatusUnprocessableEntity || !strings.Contains(string(said), "immutable") {
		t.Errorf("%s could be replaced: %d %s %v", name, status, said, err)
	}
}

// list gives the resources of a namespace by their names, with what secrets hold and events say.
func list(t *testing.T, plane *kubetest.ControlPlane, namespace, what string) map[string]string {
	t.Helper()
	status, text, err := plane.Do(http.MethodGet, "/api/v1/namespaces/"+namespace+"/"+what, nil)
	var answer struct {
		Items []struct {
			Metadata struct{ Name string }
			Data     map[string]string
			Message  string
		}
	}
	if err == nil {
		err = json.Unmarshal(text, &answer)
	}
	if err != nil || status != http.StatusOK {
		t.Fatalf("list %s: %d %s %v, want status 200", what, status, text, err)
	}
	found := map[string]string{}
	for _, item := range answer.Items {
		found[item.Metadata.Name] = fmt.Sprint(item.Data, item.Message)
	}
	return found
}
