package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/kubernetes/kubetest"
)

// kubelet runs the agents of pods as processes on this host: a pod is a folder for its volumes and an address of the
// loopback interface, a new one each time. All pods know the names that the cluster's DNS would have, from a hosts file.
type kubelet struct {
	plane     *kubetest.ControlPlane
	namespace string
	dir       string
	started   int
	running   map[string]*podProcess // by the pod's uid
}

type podProcess struct {
	name, address, host string
	cmd                 *exec.Cmd
	log                 *os.File
	ended               chan struct{}
	ready               bool
}

type pod struct {
	Metadata struct {
		Name, UID         string
		Labels            map[string]string
		DeletionTimestamp string
	}
	Spec struct {
		NodeName, Hostname, Subdomain string
		InitContainers, Containers    []container
		Volumes                       []volume
	}
}

type container struct {
	Name, RestartPolicy string
	Command, Args       []string
	Env                 []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	VolumeMounts []struct{ Name, MountPath, SubPath string }
}

type volume struct {
	Name      string
	ConfigMap *struct{ Name string }
	Secret    *secretVolume
	Projected *struct {
		Sources []struct{ Secret secretVolume }
	}
	PersistentVolumeClaim *struct{ ClaimName string }
}

type secretVolume struct {
	Name, SecretName string
	Items            []struct{ Key, Path string }
}

// work brings processes and pods in line once; the test calls it while it waits.
func (k *kubelet) work(t *testing.T) {
	t.Helper()
	var list struct{ Items []pod }
	k.get(t, "pods", &list)
	for _, p := range list.Items {
		process := k.running[p.Metadata.UID]
		switch {
		case p.Spec.NodeName == "":
		case p.Metadata.DeletionTimestamp != "":
			if process != nil {
				process.stop(t)
				delete(k.running, p.Metadata.UID)
			}
			k.plane.Do(http.MethodDelete, k.path("pods/"+p.Metadata.Name), []byte(`{"gracePeriodSeconds": 0}`))
		case process == nil:
			k.start(t, p)
		case !process.ready:
			k.report(t, process)
		}
	}
}

func (k *kubelet) path(rest string) string { return "/api/v1/namespaces/" + k.namespace + "/" + rest }

func (k *kubelet) get(t *testing.T, what string, into any) {
	t.Helper()
	status, text, err := k.plane.Do(http.MethodGet, k.path(what), nil)
	if err == nil && status == http.StatusOK {
		err = json.Unmarshal(text, into)
	}
	if err != nil || status != http.StatusOK {
		t.Fatalf("get %s: %d %s %v", what, status, text, err)
	}
}

// start runs a pod's init containers, and its agent until the pod is deleted.
func (k *kubelet) start(t *testing.T, p pod) {
	t.Helper()
	k.started++
	process := &podProcess{name: p.Metadata.Name, address: fmt.Sprintf("127.40.0.%d", k.started),
		host: strings.Join([]string{p.Spec.Hostname, p.Spec.Subdomain, k.namespace, "svc"}, "."), ended: make(chan struct{})}
	k.running[p.Metadata.UID] = process
	k.writeHosts(t)
	volumes := map[string]string{}
	for _, v := range p.Spec.Volumes {
		volumes[v.Name] = k.mount(t, p, v)
	}
	for _, c := range p.Spec.InitContainers {
		if out, err := k.command(t, p, c, volumes, process).CombinedOutput(); err != nil {
			t.Fatalf("init container %s of %s: %v\n%s", c.Name, p.Metadata.Name, err, out)
		}
	}
	var err error
	if process.log, err = os.Create(filepath.Join(k.dir, p.Metadata.UID+".log")); err != nil {
		t.Fatal(err)
	}
	process.cmd = k.command(t, p, p.Spec.Containers[0], volumes, process)
	process.cmd.Stdout, process.cmd.Stderr = process.log, process.log
	process.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	began := make(chan error)
	go func() { // the kernel sends the parent-death signal when the thread that forked ends, so that thread is kept
		runtime.LockOSThread()
		defer close(process.ended)
		err := process.cmd.Start()
		began <- err
		if err == nil {
			_ = process.cmd.Wait()
		}
	}()
	if err := <-began; err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { process.stop(t) })
}

// writeHosts names all pods. The file is written in place, since the processes have it mounted.
func (k *kubelet) writeHosts(t *testing.T) {
	t.Helper()
	text := "127.0.0.1 localhost\n"
	for _, p := range k.running {
		text += p.address + " " + p.host + "\n"
	}
	write(t, filepath.Join(k.dir, "hosts"), text)
	if err := os.Chmod(filepath.Join(k.dir, "hosts"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// mount makes a volume's folder. A claim's folder outlives the pod.
func (k *kubelet) mount(t *testing.T, p pod, v volume) string {
	t.Helper()
	dir := filepath.Join(k.dir, p.Metadata.UID, v.Name)
	if v.PersistentVolumeClaim != nil {
		dir = filepath.Join(k.dir, v.PersistentVolumeClaim.ClaimName)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if v.ConfigMap != nil {
		var m struct{ Data map[string]string }
		k.get(t, "configmaps/"+v.ConfigMap.Name, &m)
		for name, text := range m.Data {
			write(t, filepath.Join(dir, name), text)
		}
	}
	var secrets []secretVolume
	if v.Secret != nil {
		v.Secret.Name = v.Secret.SecretName
		secrets = append(secrets, *v.Secret)
	}
	if v.Projected != nil {
		for _, s := range v.Projected.Sources {
			secrets = append(secrets, s.Secret)
		}
	}
	for _, s := range secrets {
		k.writeSecret(t, dir, s)
	}
	return dir
}

func (k *kubelet) writeSecret(t *testing.T, dir string, s secretVolume) {
	t.Helper()
	var m struct{ Data map[string]string }
	k.get(t, "secrets/"+s.Name, &m)
	files := map[string]string{}
	for key := range m.Data {
		files[key] = key
	}
	if len(s.Items) > 0 {
		clear(files)
	}
	for _, item := range s.Items {
		files[item.Path] = item.Key
	}
	for path, key := range files {
		text, err := base64.StdEncoding.DecodeString(m.Data[key])
		if err != nil || m.Data[key] == "" {
			t.Fatalf("secret %s has no %s: %v", s.Name, key, err)
		}
		write(t, filepath.Join(dir, path), string(text))
	}
}

// command is a container's process. It sees the host's folders, so that the paths of its mounts are replaced wherever
// they stand: in arguments, variables and settings.
func (k *kubelet) command(t *testing.T, p pod, c container, volumes map[string]string, process *podProcess) *exec.Cmd {
	t.Helper()
	var paths []string
	settings := ""
	for _, m := range c.VolumeMounts {
		if m.MountPath == "/tmp" || m.MountPath == "/dev/shm" {
			continue
		}
		dir := filepath.Join(volumes[m.Name], m.SubPath)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, m.MountPath, dir)
		if m.Name == "foreshadow-settings" {
			settings = filepath.Join(dir, "foreshadow.yaml")
		}
	}
	here := strings.NewReplacer(paths...)
	if settings != "" {
		text, err := os.ReadFile(settings)
		if err != nil {
			t.Fatal(err)
		}
		write(t, settings, here.Replace(string(text))+"\ndata-dir: "+here.Replace("/var/lib/foreshadow")+"\n")
	}
	env := map[string]string{}
	for _, e := range c.Env {
		value := e.Value
		switch field := e.ValueFrom.FieldRef.FieldPath; {
		case field == "metadata.name":
			value = p.Metadata.Name
		case field != "":
			value = p.Metadata.Labels[strings.TrimSuffix(strings.TrimPrefix(field, "metadata.labels['"), "']")]
		}
		env[e.Name] = here.Replace(expand(value, env))
	}
	for name, port := range map[string]string{"LISTEN": "6543", "ADMIN_LISTEN": "6544", "CLUSTER_LISTEN": "6545"} {
		env["FORESHADOW_"+name] = process.address + ":" + port // the pods share the host's interface
	}
	args := []string{"--mount", "sh", "-c", `mount --bind "$HOSTS" /etc/hosts && exec "$0" "$@"`, "foreshadow"}
	for _, a := range c.Args {
		args = append(args, here.Replace(expand(a, env)))
	}
	cmd := exec.Command("unshare", args...)
	cmd.Env = append(os.Environ(), "HOSTS="+filepath.Join(k.dir, "hosts"))
	for _, name := range slices.Sorted(maps.Keys(env)) {
		cmd.Env = append(cmd.Env, name+"="+env[name])
	}
	return cmd
}

// expand replaces $(NAME) as Kubernetes does.
func expand(text string, env map[string]string) string {
	for name, value := range env {
		text = strings.ReplaceAll(text, "$("+name+")", value)
	}
	return text
}

// report tells the API server that a pod runs, and whether it is ready.
func (k *kubelet) report(t *testing.T, p *podProcess) {
	t.Helper()
	select {
	case <-p.ended:
		t.Fatalf("%s ended:\n%s", p.name, p.text())
	default:
	}
	answer, err := http.Get("http://" + p.address + ":6544/readyz")
	if err == nil {
		p.ready = answer.StatusCode == http.StatusOK
		answer.Body.Close()
	}
	ready := map[bool]string{true: "True", false: "False"}[p.ready]
	k.plane.Apply(t, k.path("pods/"+p.name+"/status"), fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: {name: %s}, status: {
  phase: Running, podIP: %s, podIPs: [{ip: %[2]s}], conditions: [{type: Ready, status: %q}, {type: ContainersReady, status: %[3]q}]}}`,
		p.name, p.address, ready))
}

// stop ends the process as a deleted pod's.
func (p *podProcess) stop(t *testing.T) {
	t.Helper()
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(2 * time.Minute):
		t.Errorf("%s did not stop in time:\n%s", p.name, p.text())
		_ = p.cmd.Process.Kill()
		<-p.ended
	}
}

func (p *podProcess) text() string {
	text, _ := os.ReadFile(p.log.Name())
	return string(text[max(0, len(text)-4000):])
}
