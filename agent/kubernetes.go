package agent

import (
	"foreshadow/agent/orchestrator/kubernetes"
	"foreshadow/agent/orchestrator/kubernetes/api"
	"foreshadow/agent/postgres"
)

// kubernetes returns the Kubernetes cluster for instances, located through the settings or the agent's pod.
func (a *Agent) kubernetes() (*kubernetes.Cluster, error) {
	s := a.settings.Instances
	client, err := api.New(s.Kubeconfig)
	if err != nil {
		return nil, err
	}
	id, err := kubernetes.Identity(client, a.dir("instances"))
	if err != nil {
		return nil, err
	}
	bin := a.settings.Server.PGBin
	if bin == "" {
		if bin, err = postgres.FindBinDir(); err != nil {
			return nil, err
		}
	}
	major, err := postgres.Major(bin)
	if err != nil {
		return nil, err
	}
	operator := s.Operator
	if operator == "none" {
		operator = ""
	}
	return kubernetes.New(kubernetes.Options{Client: client, Agent: id, Major: major, Namespace: s.Namespace, Image: s.Image,
		StorageClass: s.StorageClass, PriorityClass: s.PriorityClass, Operator: operator, Log: a.log}), nil
}
