package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
)

type agentPod struct {
	Metadata struct {
		Name, Namespace string
		Labels          map[string]string
		OwnerReferences []ownerReference
	}
	Spec struct {
		SecurityContext  struct{ RunAsUser int64 }
		Containers       []container
		InitContainers   []container
		ImagePullSecrets []api.Object
	}
}

type container struct {
	Image           string
	Ports           []struct{ ContainerPort int }
	SecurityContext struct{ RunAsUser int64 }
}

type ownerReference struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Name       string `json:"name"`
	UID        string `json:"uid"`
	Controller bool   `json:"controller"`
}

// agent reads the agent's pod. It returns nil if the agent runs outside this cluster.
func (c *Cluster) agent(ctx context.Context) (*agentPod, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	var p agentPod
	in := c.InNamespace(c.opts.Client.Namespace()).pods()
	if err := c.opts.Client.Get(ctx, in, host, &p); api.Is(err, "NotFound") {
		return nil, nil
	} else if err != nil { // for example, a missing RBAC permission
		return nil, fmt.Errorf("read the agent's own pod %q in namespace %q: %w", host, in.Namespace, err)
	}
	return &p, nil
}

// container returns the agent's container, identified by its client port. In a primary's pod there are other
// containers.
func (p *agentPod) container() container {
	if c, ok := p.containerWithPort(6543); ok {
		return c
	}
	return p.Spec.Containers[0]
}

// containerWithPort finds the container that declares a port. p may be nil.
func (p *agentPod) containerWithPort(number int) (container, bool) {
	if p == nil {
		return container{}, false
	}
	for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) { // sidecars are init containers
		for _, port := range c.Ports {
			if port.ContainerPort == number {
				return c, true
			}
		}
	}
	return container{}, false
}

// userOf returns the UID of a container, or else that of its image. p may be nil.
func (p *agentPod) userOf(c container, ofImage int64) int64 {
	if p == nil {
		return ofImage
	}
	return cmp.Or(c.SecurityContext.RunAsUser, p.Spec.SecurityContext.RunAsUser, ofImage)
}

// owners returns the owner references that delete an instance when the agent's workload is uninstalled. A ReplicaSet is
// not used, because each upgrade of a Deployment replaces it. An owner must be in the same namespace.
func (p *agentPod) owners(namespace string) []ownerReference {
	if p.Metadata.Namespace != namespace {
		return nil
	}
	for _, o := range p.Metadata.OwnerReferences {
		if o.Controller && o.Kind != "ReplicaSet" {
			return []ownerReference{{APIVersion: o.APIVersion, Kind: o.Kind, Name: o.Name, UID: o.UID}}
		}
	}
	return nil
}

// peers returns the network policy peers that select the agent's pod.
func (p *agentPod) peers() []api.Object {
	labels := maps.Clone(p.Metadata.Labels)
	delete(labels, "pod-template-hash") // these two change with each upgrade
	delete(labels, "controller-revision-hash")
	if name, ok := labels[podNameLabel]; ok { // in a StatefulSet, select exactly this pod
		labels = map[string]string{podNameLabel: name}
	}
	return []api.Object{{
		"namespaceSelector": api.Object{"matchLabels": api.Object{"kubernetes.io/metadata.name": p.Metadata.Namespace}},
		"podSelector":       api.Object{"matchLabels": labels},
	}}
}

const podNameLabel = "statefulset.kubernetes.io/pod-name"
