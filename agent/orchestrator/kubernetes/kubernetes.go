// Package kubernetes runs predictive instances in a cluster of Kubernetes, each as a StatefulSet of one pod with a volume,
// which nothing but the agent can reach and which reaches nothing, or as a Cluster of CloudNativePG. It knows nothing of
// forecasts, approvals or rows.
package kubernetes

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/kubernetes/api"
)

// Options configures a Cluster. Client, Agent and Major are required.
type Options struct {
	Client        *api.Client
	Agent         string // whose instances these are; see Identity
	Major         int    // of PostgreSQL, which the image must have
	Namespace     string // of the instances; the agent's own when empty
	Image         string // the agent's own when empty, as it has PostgreSQL's programs
	StorageClass  string // the cluster's default when empty
	PriorityClass string
	Operator      string // that runs them: CloudNativePG, or none when empty
	Log           *slog.Logger
}

// Cluster makes instances in one namespace.
type Cluster struct{ opts Options }

// New asks the API server nothing yet.
func New(o Options) *Cluster {
	o.Namespace = cmp.Or(o.Namespace, o.Client.Namespace())
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return &Cluster{o}
}

// In is the same cluster with another namespace for instances.
func (c *Cluster) In(namespace string) *Cluster {
	o := c.opts
	o.Namespace = namespace
	return &Cluster{o}
}

// Place is where an instance runs. It is part of the plan that people approve.
type Place struct {
	Namespace     string `json:"namespace"`
	Image         string `json:"image"`
	User          int64  `json:"user"` // that runs PostgreSQL
	StorageClass  string `json:"storage_class,omitempty"`
	PriorityClass string `json:"priority_class,omitempty"`
	Volume        int64  `json:"volume_bytes"`
	Operator      string `json:"operator,omitempty"`
	Reaches       string `json:"reaches,omitempty"` // nothing when empty
}

// Users that run PostgreSQL: in the agent's image, and in PostgreSQL's official one.
const (
	agentUser    = 65532
	postgresUser = 999
)

// Place says where an instance with a volume of this size would run.
func (c *Cluster) Place(ctx context.Context, volume int64) (Place, error) {
	p := Place{Namespace: c.opts.Namespace, Image: c.opts.Image, User: postgresUser, StorageClass: c.opts.StorageClass,
		PriorityClass: c.opts.PriorityClass, Volume: volume}
	if p.Operator = c.opts.Operator; p.Operator == CloudNativePG {
		p.Image = cmp.Or(p.Image, fmt.Sprintf("ghcr.io/cloudnative-pg/postgresql:%d-standard-trixie", c.opts.Major))
		p.User, p.Reaches = operatorUser, reaches
		return p, nil
	}
	pod, err := c.agent(ctx)
	if err != nil {
		return p, err
	}
	if pod == nil { // the agent runs elsewhere
		p.Image = cmp.Or(p.Image, fmt.Sprintf("postgres:%d", c.opts.Major))
		return p, nil
	}
	if own := pod.container(); p.Image == "" || p.Image == own.Image {
		p.Image, p.User = own.Image, cmp.Or(own.SecurityContext.RunAsUser, pod.Spec.SecurityContext.RunAsUser, agentUser)
	}
	return p, nil
}

// Identity names an agent for the labels of its instances. It stays the same as long as the data folder, and also
// without it for a pod of a StatefulSet. Agents outside the cluster may have hosts of the same name, so theirs is random.
func Identity(c *api.Client, dir string) (string, error) {
	path := filepath.Join(dir, "kubernetes-agent")
	if known, err := os.ReadFile(path); err == nil {
		return string(known), nil
	}
	host, err := os.Hostname()
	if err != nil {
		return "", err
	}
	id := digest(c.Namespace(), host, dir)
	if !c.InPod() {
		id = digest(rand.Text())
	}
	return id, os.WriteFile(path, []byte(id), 0o600)
}

// digest is a short hash that fits into names.
func digest(of ...string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(of, "\x00"))))[:12]
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// object is the name of all objects of an instance. It leaves room for what a StatefulSet adds to names of pods.
func (c *Cluster) object(instance string) string {
	readable := strings.Trim(notInNames.ReplaceAllString(instance, "-"), "-")
	return "foreshadow-" + strings.Trim(readable[:min(len(readable), 24)]+"-"+digest(c.opts.Agent, instance), "-")
}

// podName is that of an instance's only pod, which the operator counts from 1.
func podName(object string, operated bool) string {
	if operated {
		return object + "-1"
	}
	return object + "-0"
}

func (c *Cluster) resource(version, plural string) api.Resource {
	return api.Resource{Version: version, Plural: plural, Namespace: c.opts.Namespace}
}

func (c *Cluster) pods() api.Resource         { return c.resource("v1", "pods") }
func (c *Cluster) secrets() api.Resource      { return c.resource("v1", "secrets") }
func (c *Cluster) claims() api.Resource       { return c.resource("v1", "persistentvolumeclaims") }
func (c *Cluster) statefulSets() api.Resource { return c.resource("apps/v1", "statefulsets") }
func (c *Cluster) policies() api.Resource {
	return c.resource("networking.k8s.io/v1", "networkpolicies")
}

// list is what is read of any objects.
type list struct {
	Items []struct {
		Metadata struct {
			Name        string
			Annotations map[string]string
		}
	}
}

// Instances lists the instances of this agent of which anything is left. Their network policies are there first, and go
// last.
func (c *Cluster) Instances(ctx context.Context) ([]string, error) {
	var found list
	if err := c.opts.Client.List(ctx, c.policies(), agentLabel+"="+c.opts.Agent, &found); err != nil {
		return nil, err
	}
	var names []string
	for _, o := range found.Items {
		names = append(names, o.Metadata.Annotations[instanceAnnotation])
	}
	return names, nil
}

// Remove deletes all that belongs to an instance, whatever state it is in, and returns when it is gone.
func (c *Cluster) Remove(ctx context.Context, instance string) error {
	name := c.object(instance)
	operated, err := c.operated(ctx, name)
	if err != nil {
		return fmt.Errorf("read network policy %q in Kubernetes: %w", name, err)
	}
	type step struct {
		kind, gone api.Resource
		last       string // what has to be gone then
	}
	steps := []step{{c.statefulSets(), c.pods(), podName(name, false)}, {c.claims(), c.claims(), name}}
	if operated { // whose Cluster takes all that the operator made with it
		steps = []step{{c.clusters(), c.pods(), podName(name, true)}, {c.clusters(), c.claims(), podName(name, true)}}
	}
	for _, step := range append(steps, step{c.secrets(), c.secrets(), name}, step{c.policies(), c.policies(), name}) {
		if err := c.opts.Client.Delete(ctx, step.kind, name, nil); err != nil {
			return fmt.Errorf("delete %s %q in Kubernetes: %w", step.kind.Plural, name, err)
		}
		err := poll(ctx, func() (bool, error) {
			err := c.opts.Client.Get(ctx, step.gone, step.last, &api.Object{})
			if api.Is(err, "NotFound") {
				return true, nil
			}
			return false, err
		})
		if err != nil {
			return fmt.Errorf("wait until %s %q is gone in Kubernetes: %w", step.gone.Plural, step.last, err)
		}
	}
	return nil
}

// poll asks until it is done, also while the API server is away. Between two questions it waits ever longer, up to a
// second.
func poll(ctx context.Context, done func() (bool, error)) error {
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		ok, err := done()
		if ok || err != nil && !api.Away(err) {
			return errors.Join(err, ctx.Err())
		}
		select {
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		case <-time.After(pause):
		}
	}
}
