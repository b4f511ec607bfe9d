package switchover

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"path/filepath"

	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// managers lists the cluster managers that would revert a switchover made without them. file is a file that the manager
// keeps, relative to the data directory. way is a hint on how to switch over with the manager.
var managers = []struct{ name, file, way string }{
	{"CloudNativePG", "", "Set successor.cloudnativepg to the name of its cluster, or use kubectl cnpg promote CLUSTER INSTANCE."},
	{"Crunchy Postgres for Kubernetes", "", "Switch with it: set spec.patroni.switchover of the PostgresCluster and trigger " +
		"it with its annotation trigger-switchover."},
	{"the Zalando operator", "", "Switch with it: patronictl switchover, in one of its pods."},
	{"pg_auto_failover", "postgresql-auto-failover.conf", "Switch with it: pg_autoctl perform switchover."},
	{"repmgr", "", "Switch with it: repmgr standby switchover, on the standby."},
	{"Stolon", "../dbstate", "Switch with it: stolonctl failkeeper KEEPER, with the name of the primary's keeper."},
	{"Patroni", "patroni.dynamic.json", "Set successor.patroni to the URL of its REST API, or use patronictl switchover."},
}

//go:embed managers.sql
var managersSQL string

func refuseManaged(ctx context.Context, conn *pgx.Conn, dir string) error {
	var name, trace string
	if err := conn.QueryRow(ctx, managersSQL).Scan(&name, &trace); err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	for _, m := range managers {
		if file := filepath.Join(dir, m.file); name == "" && m.file != "" {
			if _, err := os.Stat(file); err == nil {
				name, trace = m.name, "file "+file
			}
		}
		if name == m.name {
			return sqlerr.New(sqlerr.FeatureNotSupported, "%s decides which server is the primary", name).
				WithDetail("The agent found %s.", trace).WithHint("%s", m.way)
		}
	}
	return nil
}
