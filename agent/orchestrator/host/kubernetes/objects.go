package kubernetes

import (
	"bytes"
	"embed"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"text/template"

	"go.yaml.in/yaml/v3"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
)

// Labels and annotations of an instance's objects, as in objects.yaml.
const (
	agentLabel         = "foreshadow/agent"    // the owning agent
	objectLabel        = "foreshadow/instance" // the name of the objects
	instanceAnnotation = "foreshadow/instance" // the instance name, which need not be a valid label
	startAnnotation    = "foreshadow/start"    // identifies the pod's settings
)

// The port and the path of the secret in the pod, as in objects.yaml.
const (
	port       = 5432
	secretPath = "/etc/foreshadow-instance"
)

// hba admits clients with the agent's certificate as any role. There is no other access, even from inside the pod.
const hba = "hostssl all all all trust clientcert=verify-ca"

var (
	//go:embed *.sh
	scripts embed.FS
	//go:embed objects.yaml
	objectsYAML string

	templates = template.Must(template.New("").Funcs(template.FuncMap{
		"json":   func(v any) (string, error) { text, err := json.Marshal(v); return string(text), err },
		"script": func(name string) (string, error) { text, err := scripts.ReadFile(name); return string(text), err },
		"hba":    func() string { return hba },
	}).Parse(objectsYAML))
)

// objects holds the values for objects.yaml.
type objects struct {
	Place
	Name, Instance     string
	Labels             map[string]string
	Major, CPU         int
	Memory             int64
	Locales            string // a line for each postgres.Locale
	Keys               keys
	Egress             api.Object       // for an operator's pod
	Owners             []ownerReference // these three are nil if the agent runs outside the cluster
	Peers, PullSecrets []api.Object
	Settings           map[string]string
	Start              string // identifies Settings
	DeadlineSeconds    int64  // of the timer
}

// InstallsHost reports whether the agent's program has to be copied into another image.
func (o *objects) InstallsHost() bool { return o.Hosted() && o.Image != o.AgentImage }

// render returns the instance's object of a resource type.
func (o *objects) render(kind api.Resource) (api.Object, error) {
	var text bytes.Buffer
	if err := templates.ExecuteTemplate(&text, kind.Plural, o); err != nil {
		return nil, err
	}
	object := api.Object{"apiVersion": kind.Version}
	return object, yaml.Unmarshal(text.Bytes(), object)
}

// maxWALSize returns a max_wal_size that fits in the part of the volume beyond the instance's size limit.
func (p Place) maxWALSize(most int64) string {
	return strconv.FormatInt(max(64, min(most, p.Volume/5)>>20), 10) + "MB"
}

// Arguments converts the settings to PostgreSQL arguments.
// The instance's settings cannot override the network settings.
func (o *objects) Arguments() []string {
	all := maps.Clone(o.Settings)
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
