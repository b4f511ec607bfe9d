package planonly_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/builder/planonly"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/hosttest"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/postgres/restore"
)

func TestOrdinaryRoleCanExplainButNotWrite(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t, "autovacuum=off")
	pg.CreateDatabase(t, "shop")
	pg.Exec(t, "shop", `CREATE ROLE clerk LOGIN; CREATE TABLE orders (id bigint PRIMARY KEY, note text);
		GRANT ALL ON orders TO clerk; INSERT INTO orders SELECT x, 'note ' || x FROM generate_series(1, 1000) x; ANALYZE`)
	dir := pgtest.Dir(t)
	keep := func(name string, text []byte) string {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}

	dump := func(section string) string {
		out, err := pg.Command(within(t), "pg_dump", "--section="+section, "shop").Output()
		if err != nil {
			t.Fatal(err)
		}
		return keep(section, out)
	}

	server := hosttest.New(t, "plan", host.Spec{Settings: inside.BulkLoadSettings(nil, 1<<30)})
	_, err := server.Prepare(within(t), "plan", restore.Database{},
		keep("roles", []byte("CREATE ROLE postgres; CREATE ROLE clerk LOGIN;")), dump("pre-data"))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := server.Connect(within(t), "plan")
	if err != nil {
		t.Fatal(err)
	}

	post, err := os.ReadFile(dump("post-data"))
	if err != nil {
		t.Fatal(err)
	}
	sql := regexp.MustCompile(`(?m)^\\.*$`).ReplaceAllString(string(post), "") // commands of psql
	if err := restore.Exec(within(t), conn.PgConn(), sql); err != nil {
		t.Fatal(err)
	}

	now := read(t, pg, "shop", nil)
	s := planonly.Server{Conn: conn, Files: server}
	if err := s.Apply(within(t), now.Project(planonly.Projection{At: now.At.AddDate(0, 0, 90),
		Rows: map[string]float64{"public.orders": 1e9}})); err != nil {
		t.Fatal(err)
	}
	conn.Close(within(t))
	server.Spec.Settings = map[string]string{"jit": "off"}
	err = server.Finish(within(t), "plan", restore.Database{}, inside.Approvers{})
	if err != nil {
		t.Fatal(err)
	}

	client, err := server.ConnectAs(within(t), "clerk", "plan")
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close(within(t))

	for _, sql := range []string{"SELECT * FROM orders", "UPDATE orders SET note = ''"} {
		var plan string
		if err := client.QueryRow(within(t), "EXPLAIN "+sql).Scan(&plan); err != nil {
			t.Fatal(err)
		}
		if sql[0] == 'S' && !strings.Contains(plan, "rows=1000000000 ") {
			t.Errorf("the plan is %s, want 1000000000 rows", plan)
		}
	}

	_, err = client.Exec(within(t), "UPDATE orders SET note = ''")
	if e := new(pgconn.PgError); !errors.As(err, &e) || e.Code != "25006" {
		t.Errorf("an UPDATE gives %v, want SQLSTATE 25006", err)
	}
	if size, err := server.Size(within(t), "."); err != nil || size > 100e6 {
		t.Errorf("the instance occupies %d bytes, %v; want at most 100 MB", size, err)
	}
}
