package kubetest

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
)

type object = api.Object

// Memory is a fake API server and StatefulSet controller with the features that Foreshadow uses. It stores objects by
// URL path.
type Memory struct {
	Kubeconfig string

	mu      sync.Mutex
	objects map[string]object
	made    int
}

// InMemory starts a Memory server that runs until the test ends.
func InMemory(t testing.TB) *Memory {
	t.Helper()
	a := &Memory{objects: map[string]object{}}
	s := httptest.NewTLSServer(a)
	t.Cleanup(s.Close)
	dir := t.TempDir()
	ca := filepath.Join(dir, "ca.crt")
	write(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})))
	a.Kubeconfig = filepath.Join(dir, "kubeconfig")
	write(t, a.Kubeconfig, fmt.Sprintf(kubeconfig, s.URL, "ca.crt", "secret"))
	return a
}

// Paths lists all objects.
func (a *Memory) Paths() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.objects))
}

// Object returns the object at a path, or nil.
func (a *Memory) Object(path string) api.Object {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.objects[path]
}

func (a *Memory) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.Header.Get("Authorization") != "Bearer secret" {
		refuse(w, http.StatusUnauthorized, "Unauthorized")
		return
	}

	var body object
	_ = json.NewDecoder(r.Body).Decode(&body) // GET has none
	path, ofStatus := strings.CutSuffix(r.URL.Path, "/status")
	known := a.objects[path]
	switch {
	case r.Method == http.MethodPatch && ofStatus && known != nil:
		known["status"] = body["status"]
	case r.Header.Get("Content-Type") == "application/merge-patch+json" && known != nil:
		maps.Copy(at(known, "spec"), at(body, "spec"))
	case r.Method == http.MethodPatch && !ofStatus:
		a.store(path, body)
	case r.Method == http.MethodGet && r.URL.Query().Has("labelSelector"):
		answer(w, object{"items": a.list(path, r.URL.Query().Get("labelSelector"))})
		return
	case known == nil:
		refuse(w, http.StatusNotFound, "NotFound")
		return
	case r.Method == http.MethodDelete && strings.Contains(path, "/pods/") && body["gracePeriodSeconds"] == nil:
		markDeleted(known)
	case r.Method == http.MethodDelete:
		delete(a.objects, path)
	}
	a.control()
	answer(w, known)
}

func (a *Memory) store(path string, o object) {
	if old := a.objects[path]; old != nil {
		o["status"] = old["status"]
		at(o, "metadata")["uid"] = at(old, "metadata")["uid"]
	} else {
		a.identify(o)
	}
	a.objects[path] = o
}

func (a *Memory) identify(o object) {
	a.made++
	at(o, "metadata")["uid"] = fmt.Sprint("uid-", a.made)
	at(o, "metadata")["creationTimestamp"] = time.Now().UTC().Format(time.RFC3339)
}

func (a *Memory) list(below, selector string) []object {
	out := []object{}
	for _, path := range slices.Sorted(maps.Keys(a.objects)) {
		label, value, _ := strings.Cut(selector, "=")
		if strings.HasPrefix(path, below+"/") && at(a.objects[path], "metadata", "labels")[label] == value {
			out = append(out, a.objects[path])
		}
	}
	return out
}

// control imitates the StatefulSet controller: it keeps one pod per StatefulSet, matching the template.
func (a *Memory) control() {
	wanted := map[string]object{}
	for path, o := range a.objects {
		if before, name, ok := strings.Cut(path, "/statefulsets/"); ok {
			pods := strings.Replace(before, "/apis/apps/v1/", "/api/v1/", 1) + "/pods/"
			wanted[pods+name+"-0"] = at(o, "spec", "template")
		}
	}
	for path, template := range wanted {
		if a.objects[path] == nil {
			meta := maps.Clone(at(template, "metadata"))
			meta["name"] = path[strings.LastIndex(path, "/")+1:]
			a.objects[path] = object{"metadata": meta, "spec": template["spec"]}
			a.identify(a.objects[path])
		}
	}
	for path, o := range a.objects {
		start := func(o object) any { return at(o, "metadata", "annotations")["foreshadow/start"] }
		if start(o) != nil && strings.Contains(path, "/pods/") && (wanted[path] == nil || start(wanted[path]) != start(o)) {
			markDeleted(o)
		}
	}
}

func markDeleted(pod object) {
	at(pod, "metadata")["deletionTimestamp"] = time.Now().UTC().Format(time.RFC3339)
}

func at(o object, path ...string) object {
	for _, name := range path {
		o, _ = o[name].(object)
	}
	return o
}

func answer(w http.ResponseWriter, o any) {
	_ = json.NewEncoder(w).Encode(o) // the client may have disconnected
}

func refuse(w http.ResponseWriter, code int, reason string) {
	w.WriteHeader(code)
	answer(w, object{"kind": "Status", "code": code, "reason": reason, "message": "refused: " + reason})
}
