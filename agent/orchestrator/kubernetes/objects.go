package kubernetes

import (
	_ "embed" // for go:embed
	"maps"
	"slices"
	"strconv"

	"foreshadow/agent/orchestrator/kubernetes/api"
)

// Labels and annotations of an instance's objects.
const (
	agentLabel         = "foreshadow/agent"    // the owning agent
	objectLabel        = "foreshadow/instance" // the name of the objects
	instanceAnnotation = "foreshadow/instance" // the instance name, which need not be a valid label
	startAnnotation    = "foreshadow/start"    // identifies the pod's settings
)

const port = 5432

// Paths in the pod.
const (
	volumePath = "/var/lib/postgresql/data"
	dataDir    = volumePath + "/instance"
	secretPath = "/etc/foreshadow-instance"
)

// hba admits clients with the agent's certificate as any role. There is no other access, even from inside the pod.
const hba = "hostssl all all all trust clientcert=verify-ca\n"

//go:embed start.sh
var startScript string

type objects struct {
	name, instance, agent string
	place                 Place
	agentPod              *agentPod  // nil if the agent runs outside the cluster
	egress                api.Object // egress rule for an operator's pod; nil for none
}

func (o *objects) object(version, kind string, content api.Object) api.Object {
	annotations := api.Object{instanceAnnotation: o.instance}
	if o.operated() {
		annotations[operatorAnnotation], annotations["cnpg.io/skipWalArchiving"] = CloudNativePG, "enabled"
	}
	meta := api.Object{"name": o.name, "namespace": o.place.Namespace, "labels": o.labels(), "annotations": annotations}
	if owners := o.agentPod.owners(o.place.Namespace); owners != nil {
		meta["ownerReferences"] = owners
	}
	out := api.Object{"apiVersion": version, "kind": kind, "metadata": meta}
	maps.Copy(out, content)
	return out
}

func (o *objects) labels() api.Object {
	return api.Object{"app.kubernetes.io/managed-by": "foreshadow", "app.kubernetes.io/component": "predictive-instance",
		agentLabel: o.agent, objectLabel: o.name}
}

func (o *objects) operated() bool { return o.place.Operator == CloudNativePG }

func (o *objects) selector() api.Object {
	if o.operated() { // the operator's own pod label
		return api.Object{"matchLabels": api.Object{"cnpg.io/cluster": o.name}}
	}
	return api.Object{"matchLabels": api.Object{objectLabel: o.name}}
}

// policy returns a network policy that admits only the agent and denies egress. Under the operator, it also admits the
// operator's status requests and allows egress to the API server.
func (o *objects) policy() api.Object {
	in := api.Object{"ports": []api.Object{{"protocol": "TCP", "port": port}}}
	if peers := o.agentPod.peers(); peers != nil {
		in["from"] = peers
	}
	ingress, egress := []api.Object{in}, []api.Object{}
	if o.operated() {
		ingress = append(ingress, api.Object{"ports": []api.Object{{"protocol": "TCP", "port": statusPort}},
			"from": []api.Object{{"namespaceSelector": api.Object{},
				"podSelector": api.Object{"matchLabels": api.Object{"app.kubernetes.io/name": "cloudnative-pg"}}}}})
		egress = append(egress, o.egress)
	}
	return o.object("networking.k8s.io/v1", "NetworkPolicy", api.Object{"spec": api.Object{"podSelector": o.selector(),
		"policyTypes": []string{"Ingress", "Egress"}, "ingress": ingress, "egress": egress}})
}

func (o *objects) secret(k keys) api.Object {
	return o.object("v1", "Secret", api.Object{"type": "Opaque", "data": k, "immutable": true})
}

func (o *objects) claim() api.Object {
	spec := api.Object{"accessModes": []string{"ReadWriteOnce"},
		"resources": api.Object{"requests": api.Object{"storage": strconv.FormatInt(o.place.Volume, 10)}}}
	if o.place.StorageClass != "" {
		spec["storageClassName"] = o.place.StorageClass
	}
	return o.object("v1", "PersistentVolumeClaim", api.Object{"spec": spec})
}

// size is both the resource request and the limit of a pod.
type size struct {
	cpu    int
	memory int64
}

func (s size) resources() api.Object {
	each := api.Object{"cpu": strconv.Itoa(s.cpu), "memory": strconv.FormatInt(s.memory, 10)}
	return api.Object{"requests": each, "limits": each}
}

// statefulSet returns the StatefulSet that runs PostgreSQL with these settings. Changing start replaces the pod.
func (o *objects) statefulSet(major int, s size, settings map[string]string, start string) api.Object {
	postgres := api.Object{
		"name": "postgres", "image": o.place.Image,
		"command": []string{"sh", "-c", startScript, "postgres"}, "args": arguments(settings),
		"env": []api.Object{{"name": "PGDATA", "value": dataDir}, {"name": "MAJOR", "value": strconv.Itoa(major)},
			{"name": "POD_IP", "valueFrom": api.Object{"fieldRef": api.Object{"fieldPath": "status.podIP"}}}},
		"ports":          []api.Object{{"name": "postgresql", "containerPort": port, "protocol": "TCP"}},
		"readinessProbe": api.Object{"tcpSocket": api.Object{"port": port}, "periodSeconds": 2},
		"resources":      s.resources(),
		"securityContext": api.Object{"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true,
			"capabilities": api.Object{"drop": []string{"ALL"}}},
		"volumeMounts": []api.Object{{"name": "data", "mountPath": volumePath},
			{"name": "secret", "mountPath": secretPath, "readOnly": true}, {"name": "tmp", "mountPath": "/tmp"},
			{"name": "shm", "mountPath": "/dev/shm"}},
	}
	pod := api.Object{
		"automountServiceAccountToken": false, "enableServiceLinks": false, "terminationGracePeriodSeconds": 60,
		"securityContext": api.Object{"runAsNonRoot": true, "runAsUser": o.place.User, "runAsGroup": o.place.User,
			"fsGroup": o.place.User, "fsGroupChangePolicy": "OnRootMismatch",
			"seccompProfile": api.Object{"type": "RuntimeDefault"}},
		"containers": []api.Object{postgres},
		"volumes": []api.Object{{"name": "data", "persistentVolumeClaim": api.Object{"claimName": o.name}},
			{"name": "secret", "secret": api.Object{"secretName": o.name, "defaultMode": 0o440, "items": serverKeys()}},
			{"name": "tmp", "emptyDir": api.Object{}},
			{"name": "shm", "emptyDir": api.Object{"medium": "Memory"}}}, // the default of 64 MB is too small for parallel queries
	}
	if o.agentPod != nil && o.agentPod.Spec.ImagePullSecrets != nil {
		pod["imagePullSecrets"] = o.agentPod.Spec.ImagePullSecrets
	}
	if o.place.PriorityClass != "" {
		pod["priorityClassName"] = o.place.PriorityClass
	}
	meta := api.Object{"labels": o.labels(), "annotations": api.Object{instanceAnnotation: o.instance, startAnnotation: start}}
	return o.object("apps/v1", "StatefulSet", api.Object{"spec": api.Object{"replicas": 1, "serviceName": o.name,
		"selector": o.selector(), "template": api.Object{"metadata": meta, "spec": pod}}})
}

// maxWALSize returns a max_wal_size that fits in the part of the volume beyond the instance's size limit.
func (p Place) maxWALSize(most int64) string {
	return strconv.FormatInt(max(64, min(most, p.Volume/5)>>20), 10) + "MB"
}

// arguments converts settings to PostgreSQL arguments. The instance's settings cannot override the network settings.
func arguments(settings map[string]string) []string {
	all := maps.Clone(settings)
	maps.Copy(all, map[string]string{"listen_addresses": "$(POD_IP)", "port": strconv.Itoa(port),
		"unix_socket_directories": "", "hba_file": secretPath + "/" + hbaFile, "ssl": "on",
		"ssl_cert_file": secretPath + "/" + serverCert, "ssl_key_file": secretPath + "/" + serverKey,
		"ssl_ca_file": secretPath + "/" + agentCert, "log_destination": "stderr"})
	var out []string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, "-c", name+"="+all[name])
	}
	return out
}
