package postgres_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

func TestRestartKeepsAnExternalConfigurationFile(t *testing.T) {
	t.Parallel()
	ctx := timeout(t)
	d := pgtest.StartDetached(t, 5432)
	if err := d.Stop(ctx); err != nil {
		t.Fatal(err)
	}

	conf, own := filepath.Join(d.Host, "main.conf"), filepath.Join(d.Dir(), "postgresql.conf")
	text, err := os.ReadFile(own)
	if err == nil {
		err = d.WriteFile(conf, append(text, "\nwork_mem = '7MB'\n"...))
	}
	if err == nil {
		err = os.Remove(own)
	}
	if err == nil {
		err = d.Command(ctx, "pg_ctl", "start", "--wait", "--pgdata="+d.Dir(), "--log="+filepath.Join(d.Host, "log"),
			"--options=-c config_file="+conf).Run()
	}

	for range 2 {
		if err == nil {
			err = d.Stop(ctx)
		}
		if err == nil {
			err = d.Start(ctx)
		}
	}
	if err != nil {
		t.Fatal(err)
	}

	if got := d.Value(t, "postgres", "SHOW work_mem"); got != "7MB" {
		t.Errorf("work_mem is %s, want 7MB", got)
	}
	if opts, err := d.ReadFile("postmaster.opts"); err != nil || strings.Count(string(opts), "config_file") != 1 {
		t.Errorf("started with %s, %v; want config_file once", opts, err)
	}
}
