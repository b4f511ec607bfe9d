package orchestrator_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/agent/postgres"
	"foreshadow/cluster/kernel"
)

type object = api.Object

// TestMain acts as "foreshadow host DIR SECRET IP" when kubelet runs this program under that name.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "foreshadow" {
		m.Run()
		return
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	fmt.Println(kubernetes.ServeHost(ctx, kubernetes.HostOptions{Dir: os.Args[2], SecretDir: os.Args[3], IP: os.Args[4],
		Log: slog.Default()}))
}

// kubelet runs single-container pods as local processes, each on its own loopback address. Volumes are directories, and
// mount paths in the pod's arguments are rewritten to point to them.
type kubelet struct {
	t       testing.TB
	client  *api.Client
	dir     string
	bin     string
	command func(ctx context.Context, tool string, args ...string) *exec.Cmd
	running map[string]*container // by pod UID
}

type container struct {
	ip     string
	cmd    *exec.Cmd
	output bytes.Buffer
	ended  chan struct{}
	ready  bool
}

type pod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct {
		Containers []struct {
			Command, Args []string
			Env           []struct{ Name, Value string }
			VolumeMounts  []struct{ Name, MountPath string }
		}
		Volumes []volume
	}
}

type volume struct {
	Name                  string
	PersistentVolumeClaim *struct{ ClaimName string }
	Secret                *struct {
		SecretName string
		Items      []struct{ Key, Path string }
	}
}

// runPods runs the pods of predictive instances until the test ends. command starts programs like
// postgres.Server.Command, and its OS user needs access to dir. bin contains the PostgreSQL programs.
func runPods(t testing.TB, client *api.Client, dir, bin string,
	command func(ctx context.Context, tool string, args ...string) *exec.Cmd) {
	k := &kubelet{t: t, client: client, dir: dir, bin: bin, command: command, running: map[string]*container{}}
	program, err := os.Executable()
	if err = errors.Join(err, os.Symlink(program, filepath.Join(dir, "foreshadow"))); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			if err := k.sync(ctx); err != nil && ctx.Err() == nil {
				t.Logf("kubelet: %v", err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		for _, p := range k.running {
			k.stop(p)
		}
	}()
	t.Cleanup(func() { cancel(); <-ended })
}

func (k *kubelet) resource(plural string) api.Resource {
	return api.Resource{Version: "v1", Plural: plural, Namespace: k.client.Namespace()}
}

func (k *kubelet) sync(ctx context.Context) error {
	var pods struct{ Items []pod }
	if err := k.client.List(ctx, k.resource("pods"), "app.kubernetes.io/component=predictive-instance", &pods); err != nil {
		return err
	}
	for uid, running := range k.running { // the API server deletes unscheduled pods immediately
		if !slices.ContainsFunc(pods.Items, func(p pod) bool { return p.Metadata.UID == uid }) {
			k.stop(running)
			delete(k.running, uid)
		}
	}

	for _, p := range pods.Items {
		running := k.running[p.Metadata.UID]
		var err error
		switch {
		case p.Metadata.DeletionTimestamp != "":
			k.stop(running)
			delete(k.running, p.Metadata.UID)
			running = nil
			err = k.client.Delete(ctx, k.resource("pods"), p.Metadata.Name, object{"gracePeriodSeconds": 0})
		case running == nil:
			ip := fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(250), rand.IntN(250), 1+rand.IntN(250))
			err = k.start(ctx, &p, ip)
		case !running.ready:
			c, refused := net.Dial("tcp", running.ip+":5432")
			if refused != nil {
				break
			}
			_ = c.Close()
			running.ready = true
			err = k.report(ctx, p.Metadata.Name, running.ip, "True")
		}
		if err != nil {
			return err
		}

		if running != nil {
			select {
			case <-running.ended: // restart it at the same address
				k.t.Logf("a container ended: %s", running.output.String())
				err = k.start(ctx, &p, running.ip)
			default:
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *kubelet) report(ctx context.Context, name, ip, ready string) error {
	of := k.resource("pods/" + name)
	return k.client.Apply(ctx, of, "status", object{"apiVersion": "v1", "kind": "Pod", "metadata": object{"name": name},
		"status": object{"phase": "Running", "podIP": ip, "podIPs": []object{{"ip": ip}},
			"conditions": []object{{"type": "Ready", "status": ready}, {"type": "ContainersReady", "status": ready}}}})
}

func (k *kubelet) start(ctx context.Context, p *pod, ip string) error {
	c := p.Spec.Containers[0]
	cmd := k.command(context.Background(), c.Command[0], c.Command[1:]...)
	var paths []string
	for _, m := range c.VolumeMounts {
		for _, v := range p.Spec.Volumes {
			dir, err := k.mount(ctx, v, cmd.SysProcAttr.Credential)
			if err != nil {
				return err
			}
			if v.Name == m.Name && dir != "" {
				paths = append(paths, m.MountPath, dir)
			}
		}
	}

	here := strings.NewReplacer(append(paths, "$(POD_IP)", ip)...)
	cmd.Env = []string{"PATH=" + k.dir + ":" + k.bin + ":" + os.Getenv("PATH"), "POD_IP=" + ip}
	if slices.Contains(c.Args, "foreshadow") { // only the test's user can run its program
		cmd.SysProcAttr.Credential = nil
		cmd.Env = append(cmd.Env, postgres.EnvBin+"="+k.bin, "HOME="+os.Getenv("HOME"))
	}

	for _, e := range c.Env {
		if e.Value != "" {
			cmd.Env = append(cmd.Env, e.Name+"="+here.Replace(e.Value))
		}
	}
	for _, a := range c.Args {
		cmd.Args = append(cmd.Args, here.Replace(a))
	}

	running := &container{ip: ip, cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &running.output, &running.output
	kernel.WithParentDeathSignal(cmd.SysProcAttr, syscall.SIGTERM)
	started := make(chan error)
	go func() { // Pdeathsig fires when the forking thread exits, so keep the thread
		runtime.LockOSThread()
		defer close(running.ended)
		err := cmd.Start()
		started <- err
		if err == nil {
			_ = cmd.Wait()
		}
	}()

	if err := <-started; err != nil {
		return err
	}
	k.running[p.Metadata.UID] = running
	return k.report(ctx, p.Metadata.Name, ip, "False")
}

func (k *kubelet) stop(p *container) {
	if p == nil {
		return
	}
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(30 * time.Second):
		k.t.Errorf("a container does not end: %s", p.output.String())
		_ = p.cmd.Process.Kill()
	}
}

// mount creates the directory for a volume. It returns "" for an emptyDir volume.
func (k *kubelet) mount(ctx context.Context, v volume, as *syscall.Credential) (string, error) {
	give := func(path string, mode os.FileMode, owner int) error {
		if as != nil {
			return os.Chown(path, owner, int(as.Gid))
		}
		return os.Chmod(path, mode)
	}

	switch {
	case v.PersistentVolumeClaim != nil:
		var claim struct{ Metadata struct{ UID string } }
		if err := k.client.Get(ctx, k.resource("persistentvolumeclaims"), v.PersistentVolumeClaim.ClaimName, &claim); err != nil {
			return "", err
		}
		dir := filepath.Join(k.dir, claim.Metadata.UID)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return "", err
		}
		owner := 0
		if as != nil {
			owner = int(as.Uid)
		}
		return dir, give(dir, 0o700, owner)
	case v.Secret != nil:
		dir := filepath.Join(k.dir, v.Secret.SecretName+"."+v.Name) // a secret can back several volumes
		var secret struct{ Data map[string][]byte }
		if err := k.client.Get(ctx, k.resource("secrets"), v.Secret.SecretName, &secret); err != nil {
			return "", err
		}
		if err := os.RemoveAll(dir); err != nil {
			return "", err
		}
		if err := os.Mkdir(dir, 0o755); err != nil {
			return "", err
		}

		for _, item := range v.Secret.Items {
			path := filepath.Join(dir, item.Path)
			if err := os.WriteFile(path, secret.Data[item.Key], 0o440); err != nil {
				return "", err
			}
			if err := give(path, 0o400, 0); err != nil {
				return "", err
			}
		}
		return dir, nil
	}
	return "", nil
}
