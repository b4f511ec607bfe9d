package pgtest

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"foreshadow/agent/postgres"

	"github.com/jackc/pgx/v5"
)

// Detached is a server that pg_ctl runs, like a user's primary. It outlives the process that started it and reads its
// settings from its own files.
type Detached struct {
	*postgres.Control
	Host string // the socket directory
	Port int
	Slot string // the replication slot of a standby
}

// DSN returns the superuser's connection string.
func (d *Detached) DSN(db string) string {
	return fmt.Sprintf("host=%s port=%d user=%s dbname=%s", d.Host, d.Port, postgres.Superuser, db)
}

// QueryOnly returns the same server as a Server that can only be queried.
func (d *Detached) QueryOnly(t testing.TB) *Server {
	t.Helper()
	s, err := postgres.Open(postgres.Options{Dir: d.Dir(), SocketDir: d.Host, Port: d.Port})
	if err != nil {
		t.Fatal(err)
	}
	return &Server{Server: s, idle: map[string]*pgx.Conn{}}
}

// StartDetached runs a new server with the settings of Start until the test ends.
func StartDetached(t testing.TB, port int, settings ...string) *Detached {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	dir := filepath.Join(Dir(t), "data")
	if _, err := postgres.Create(ctx, postgres.Options{Dir: dir}); err != nil {
		t.Fatal(err)
	}
	return detach(t, dir, port, "", defaults(t, settings))
}

// Follow starts a standby of d. It stops d to copy its files, because some distributions lack pg_basebackup.
func (d *Detached) Follow(t testing.TB, port int, slot string, settings ...string) *Detached {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	d.Value(t, "postgres", "SELECT slot_name::text FROM pg_create_physical_replication_slot($1, true)", slot)
	host := Dir(t)
	dir := filepath.Join(host, "data")
	err := d.MakeDir(host)
	if err == nil {
		err = d.Stop(ctx)
	}
	if err == nil {
		err = d.Command(ctx, "cp", "-a", d.Dir(), dir).Run()
	}
	if err == nil {
		err = os.RemoveAll(filepath.Join(dir, "pg_replslot", slot))
	}
	if err == nil {
		err = d.Start(ctx)
	}
	if err != nil {
		t.Fatalf("copy the server: %v", err)
	}
	all := defaults(t, settings)
	maps.Copy(all, map[string]string{"primary_conninfo": d.DSN("postgres"), "primary_slot_name": slot, "hot_standby": "on"})
	return detach(t, dir, port, slot, all)
}

func detach(t testing.TB, dir string, port int, slot string, settings map[string]string) *Detached {
	t.Helper()
	c, err := postgres.NewControl("", dir, "")
	if err != nil {
		t.Fatal(err)
	}

	d := &Detached{Control: c, Host: filepath.Dir(dir), Port: port, Slot: slot}
	maps.Copy(settings, map[string]string{"port": fmt.Sprint(port), "listen_addresses": "", "unix_socket_directories": d.Host})
	text, err := postgres.FormatSettings(settings)
	if err == nil {
		err = c.MakeDir(d.Host) // the server creates its socket there
	}
	if err == nil {
		err = c.WriteFile("postgresql.auto.conf", []byte(text))
	}
	if err == nil && slot != "" {
		err = c.WriteFile("standby.signal", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of PostgreSQL on port %d: %s", port, c.LogTail(20))
		}
		if err := c.Kill(); err != nil {
			t.Error(err)
		}
	})

	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	if err := c.Start(ctx); err != nil {
		t.Fatal(err)
	}
	return d
}

// Value runs a statement and returns its only value as text.
func (d *Detached) Value(t testing.TB, db, sql string, args ...any) (text string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, d.DSN(db))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	if err := conn.QueryRow(ctx, sql, args...).Scan(&text); err != nil {
		t.Fatalf("%v in: %s", err, sql)
	}
	return text
}
