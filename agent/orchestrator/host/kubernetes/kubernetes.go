// Package kubernetes runs predictive instances in Kubernetes. Each instance is a StatefulSet with one pod and one
// volume, or a CloudNativePG Cluster. A network policy admits only the agent and blocks outbound traffic. The package
// does not deal with forecasts, approvals or rows. The agent, and not the pod, reads an instance's rows from the shadow
// and generates the load of its tests.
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

	"foreshadow/agent/orchestrator/host/kubernetes/api"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

// Options configures a Cluster. Client, Agent and Major are required.
type Options struct {
	Client        *api.Client
	Agent         string // ID of the owning agent; see Identity
	Major         int    // PostgreSQL major version that the image must provide
	Namespace     string // for the instances; defaults to the agent's
	Image         string // defaults to the agent's image, which includes PostgreSQL; see PrimaryImage
	AgentImage    string // defaults to the image of the agent's container, if it has one
	StorageClass  string // the cluster's default when empty
	PriorityClass string
	Scheduling    Scheduling
	Operator      string // CloudNativePG, or empty for none
	Log           *slog.Logger
}

// Cluster creates instances in one namespace.
type Cluster struct{ opts Options }

// New returns a Cluster without contacting the API server.
func New(o Options) *Cluster {
	o.Namespace = cmp.Or(o.Namespace, o.Client.Namespace())
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return &Cluster{o}
}

// InNamespace returns a copy of c that uses another namespace.
func (c *Cluster) InNamespace(namespace string) *Cluster {
	o := c.opts
	o.Namespace = namespace
	return &Cluster{o}
}

// Place describes where an instance runs. It is part of the approved plan.
type Place struct {
	Namespace     string `json:"namespace"`
	Image         string `json:"image"`
	User          int64  `json:"user"` // UID that runs PostgreSQL
	StorageClass  string `json:"storage_class,omitempty"`
	PriorityClass string `json:"priority_class,omitempty"`
	Volume        int64  `json:"volume_bytes"`
	Operator      string `json:"operator,omitempty"`
	Reaches       string `json:"reaches,omitempty"` // permitted egress; none if empty

	// AgentImage provides the program that runs ServeHost. Without it the pod offers only SQL.
	AgentImage  string `json:"agent_image,omitempty"`
	MemoryLimit int64  `json:"memory_limit_bytes,omitempty"` // with room for copies; 0 means the instance's memory

	Scheduling Scheduling `json:"scheduling,omitzero"`
	CPURequest int        `json:"cpu_request_millicores,omitempty"` // 0 requests the limit
}

// Hosted reports whether the pod offers all of host.Host.
func (p Place) Hosted() bool { return p.AgentImage != "" }

// Operated reports whether CloudNativePG manages the instance.
func (p Place) Operated() bool { return p.Operator == CloudNativePG }

// PrimaryImage is the Options.Image that selects the image of the PostgreSQL container in the agent's pod.
const PrimaryImage = "primary"

var errNoPrimaryImage = sqlerr.New(sqlerr.ObjectNotInState, "could not determine the primary's image").
	WithDetail("instances.image = primary needs a container with port 5432 in the agent's pod, and no instances.operator.").
	WithHint("Set instances.image to the name of the image.")

// UIDs that run PostgreSQL in the agent's image and in the official PostgreSQL image.
const (
	agentUser    = 65532
	postgresUser = 999
)

// Place returns the placement for an instance with a volume of the given size.
func (c *Cluster) Place(ctx context.Context, volume int64) (Place, error) {
	p := Place{Namespace: c.opts.Namespace, Image: c.opts.Image, User: postgresUser, StorageClass: c.opts.StorageClass,
		PriorityClass: c.opts.PriorityClass, Scheduling: c.opts.Scheduling, Volume: volume, Operator: c.opts.Operator}
	if p.Operated() {
		if p.Image == PrimaryImage {
			return p, errNoPrimaryImage
		}
		p.Image = cmp.Or(p.Image, fmt.Sprintf("ghcr.io/cloudnative-pg/postgresql:%d-standard-trixie", c.opts.Major))
		p.User, p.Reaches = operatorUser, operatorEgress
		return p, nil
	}
	pod, err := c.agent(ctx)
	if err != nil {
		return p, err
	}

	if p.Image == PrimaryImage {
		primary, ok := pod.containerWithPort(port)
		if !ok {
			return p, errNoPrimaryImage
		}
		p.Image, p.User = primary.Image, pod.userOf(primary, postgresUser)
	}

	own := container{Image: c.opts.AgentImage}
	if pod != nil {
		own = pod.container()
	}
	p.AgentImage = cmp.Or(c.opts.AgentImage, own.Image)
	p.Image = cmp.Or(p.Image, p.AgentImage, fmt.Sprintf("postgres:%d", c.opts.Major))
	if p.Image == p.AgentImage {
		p.User = pod.userOf(own, agentUser)
	}
	return p, nil
}

// Identity returns the ID that labels an agent's instances, and stores it in dir. The ID of a StatefulSet pod is
// derived from its name, so it survives the loss of dir. An agent outside the cluster gets a random ID, because host
// names there need not be unique.
func Identity(c *api.Client, dir string) (string, error) {
	path := filepath.Join(dir, "kubernetes-agent")
	if known, err := os.ReadFile(path); err == nil && len(known) > 0 {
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
	return id, durable.WriteFile(path, []byte(id), 0o600)
}

func digest(of ...string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(of, "\x00"))))[:12]
}

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// object returns the name shared by all objects of an instance. It leaves room for the suffixes that a StatefulSet
// adds.
func (c *Cluster) object(instance string) string {
	readable := strings.Trim(notInNames.ReplaceAllString(instance, "-"), "-")
	return "foreshadow-" + strings.Trim(readable[:min(len(readable), 24)]+"-"+digest(c.opts.Agent, instance), "-")
}

// podName returns the name of an instance's only pod. The operator numbers pods from 1.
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

// annotated is any object, of which only the annotations are read.
type annotated struct {
	Metadata struct{ Annotations map[string]string }
}

// Instances lists this agent's instances that still have any objects. It reads the network policies, which are created
// first and deleted last.
func (c *Cluster) Instances(ctx context.Context) ([]string, error) {
	var found struct{ Items []annotated }
	if err := c.opts.Client.List(ctx, c.policies(), agentLabel+"="+c.opts.Agent, &found); err != nil {
		return nil, err
	}
	var names []string
	for _, o := range found.Items {
		names = append(names, o.Metadata.Annotations[instanceAnnotation])
	}
	return names, nil
}

// Remove deletes all objects of an instance, in any state, and waits until they are gone.
func (c *Cluster) Remove(ctx context.Context, instance string) error {
	name := c.object(instance)
	operated, err := c.operated(ctx, name)
	if err != nil {
		return fmt.Errorf("read network policy %q in Kubernetes: %w", name, err)
	}
	type step struct {
		kind, gone api.Resource
		last       string // the object to wait for
	}
	steps := []step{{c.statefulSets(), c.pods(), podName(name, false)}, {c.claims(), c.claims(), name}}
	if operated { // deleting the Cluster cascades to the operator's objects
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

	err = c.opts.Client.Delete(ctx, c.jobs(), name, api.Object{"propagationPolicy": "Background"})
	if err != nil && !lacksTimer(err) {
		return fmt.Errorf("delete job %q in Kubernetes: %w", name, err)
	}
	return nil
}

// poll calls done until it returns true or a permanent error. The delay between calls doubles up to one second.
func poll(ctx context.Context, done func() (bool, error)) error {
	var err error
	backoff := pace.Backoff{First: 50 * time.Millisecond, Max: time.Second}
	for range backoff.Attempts(ctx) {
		var ok bool
		if ok, err = done(); ok || err != nil && !api.IsTransient(err) {
			break
		}
	}
	return errors.Join(err, ctx.Err())
}
