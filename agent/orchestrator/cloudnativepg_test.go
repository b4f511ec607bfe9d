package orchestrator_test

import (
	"context"
	_ "embed" // for go:embed
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host/kubernetes/api"
)

// clusterDefinition is a CustomResourceDefinition for CloudNativePG clusters, with only the fields that Foreshadow uses.
//
//go:embed testdata/clusters.yaml
var clusterDefinition string

type postgresCluster struct {
	Metadata struct{ Name string }
	Spec     struct {
		Storage   struct{ Size string }
		Bootstrap struct {
			InitDB struct{ Database, Owner, Encoding, LocaleCollate, LocaleCType string }
		}
		PostgreSQL struct {
			Parameters map[string]string
			HBA        []string `json:"pg_hba"`
		}
		Certificates struct{ ServerTLSSecret, ClientCASecret string }
	}
}

type operator struct{ client *api.Client }

// runOperator imitates CloudNativePG until the test ends. For each Cluster it creates a volume claim and a pod, and it
// restarts PostgreSQL when the parameters change. Use runPods to run the pods.
func runOperator(t testing.TB, client *api.Client) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for o := (operator{client}); ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			if err := o.sync(ctx); err != nil && ctx.Err() == nil {
				t.Logf("operator: %v", err)
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-ended })
}

func (o operator) resource(version, plural string) api.Resource {
	return api.Resource{Version: version, Plural: plural, Namespace: o.client.Namespace()}
}

// sync creates missing pods and deletes outdated or orphaned pods and claims.
func (o operator) sync(ctx context.Context) error {
	const ours = "app.kubernetes.io/component=predictive-instance"
	var clusters struct{ Items []postgresCluster }
	if err := o.client.List(ctx, o.resource("postgresql.cnpg.io/v1", "clusters"), ours, &clusters); err != nil {
		return err
	}

	wanted := map[string]string{}
	for _, c := range clusters.Items {
		parameters, err := json.Marshal(c.Spec.PostgreSQL.Parameters)
		if err != nil {
			return err
		}
		wanted[c.Metadata.Name+"-1"] = string(parameters)
	}

	found := map[string]bool{}
	for _, plural := range []string{"pods", "persistentvolumeclaims"} {
		var all struct {
			Items []struct {
				Metadata struct {
					Name, DeletionTimestamp string
					Annotations             map[string]string
				}
			}
		}
		if err := o.client.List(ctx, o.resource("v1", plural), ours, &all); err != nil {
			return err
		}

		for _, i := range all.Items {
			parameters, known := wanted[i.Metadata.Name]
			found[plural+i.Metadata.Name] = true
			if known && (plural != "pods" || i.Metadata.Annotations["parameters"] == parameters) || i.Metadata.DeletionTimestamp != "" {
				continue
			}
			if err := o.client.Delete(ctx, o.resource("v1", plural), i.Metadata.Name, nil); err != nil {
				return err
			}
		}
	}

	for _, c := range clusters.Items {
		name := c.Metadata.Name + "-1"
		if found["pods"+name] {
			continue
		}
		if err := o.start(ctx, &c, name, wanted[name]); err != nil {
			return err
		}
	}
	return nil
}

func (o operator) start(ctx context.Context, c *postgresCluster, name, parameters string) error {
	status := object{"apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster", "metadata": object{"name": c.Metadata.Name},
		"status": object{"phase": "Setting up primary", "phaseReason": "Creating primary instance " + name}}
	of := o.resource("postgresql.cnpg.io/v1", "clusters/"+c.Metadata.Name)
	if err := o.client.Apply(ctx, of, "status", status); err != nil {
		return err
	}
	meta := object{"name": name, "annotations": object{"parameters": parameters},
		"labels": object{"cnpg.io/cluster": c.Metadata.Name, "app.kubernetes.io/component": "predictive-instance"}}
	claim := object{"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": meta, "spec": object{
		"accessModes": []string{"ReadWriteOnce"}, "resources": object{"requests": object{"storage": c.Spec.Storage.Size}}}}
	if err := o.client.Apply(ctx, o.resource("v1", "persistentvolumeclaims"), name, claim); err != nil {
		return err
	}
	return o.client.Apply(ctx, o.resource("v1", "pods"), name,
		object{"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": c.pod(name)})
}

// operatorScript initializes the server like the operator, with the superuser postgres.
const operatorScript = `set -e
if [ ! -d "$PGDATA" ]; then
  initdb -D "$PGDATA" -U postgres -E "$ENCODING" --lc-collate="$COLLATE" --lc-ctype="$CTYPE" --no-sync
  printf 'CREATE ROLE %s LOGIN\nCREATE DATABASE %s OWNER %s\n' "$OWNER" "$DATABASE" "$OWNER" | postgres --single -D "$PGDATA" postgres
fi
printf '%s\n' "$HBA" >"$PGDATA/pg_hba.conf"
postgres "$@" &
trap 'kill -INT $!' TERM INT
wait $! || wait $!
`

func (c *postgresCluster) pod(claim string) object {
	settings := maps.Clone(c.Spec.PostgreSQL.Parameters)
	maps.Copy(settings, map[string]string{"listen_addresses": "$(POD_IP)", "unix_socket_directories": "", "ssl": "on",
		"ssl_min_protocol_version": "TLSv1.3", "ssl_cert_file": "/server/tls.crt", "ssl_key_file": "/server/tls.key",
		"ssl_ca_file": "/clients/ca.crt"})
	var args []string
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		args = append(args, "-c", name+"="+settings[name])
	}

	rules := slices.Concat([]string{"local all all peer map=local",
		"hostssl postgres streaming_replica all cert map=cnpg_streaming_replica"}, c.Spec.PostgreSQL.HBA,
		[]string{"host all all all scram-sha-256"})
	db := c.Spec.Bootstrap.InitDB
	secret := func(name string, files ...string) object {
		var items []object
		for _, f := range files {
			items = append(items, object{"key": f, "path": f})
		}
		return object{"secretName": name, "items": items}
	}

	return object{
		"securityContext": object{"runAsNonRoot": true, "runAsUser": 26, "seccompProfile": object{"type": "RuntimeDefault"}},
		"containers": []object{{"name": "postgres", "image": "postgres", "command": []string{"sh", "-c", operatorScript, "postgres"},
			"args": args, "securityContext": object{"allowPrivilegeEscalation": false, "capabilities": object{"drop": []string{"ALL"}}},
			"env": []object{{"name": "PGDATA", "value": "/data/pgdata"}, {"name": "HBA", "value": strings.Join(rules, "\n")},
				{"name": "ENCODING", "value": db.Encoding}, {"name": "COLLATE", "value": db.LocaleCollate},
				{"name": "CTYPE", "value": db.LocaleCType}, {"name": "OWNER", "value": db.Owner}, {"name": "DATABASE", "value": db.Database}},
			"volumeMounts": []object{{"name": "data", "mountPath": "/data"}, {"name": "server", "mountPath": "/server"},
				{"name": "clients", "mountPath": "/clients"}}}},
		"volumes": []object{{"name": "data", "persistentVolumeClaim": object{"claimName": claim}},
			{"name": "server", "secret": secret(c.Spec.Certificates.ServerTLSSecret, "tls.crt", "tls.key")},
			{"name": "clients", "secret": secret(c.Spec.Certificates.ClientCASecret, "ca.crt")}},
	}
}
