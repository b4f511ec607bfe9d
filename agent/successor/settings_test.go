package successor

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"

	"github.com/jackc/pgx/v5"
)

func TestFollowsSettingsOfThePrimaryAndRestartsForThem(t *testing.T) {
	t.Parallel()
	s := newSite(t, "work_mem=5MB")
	s.pg.Exec(t, "postgres", "ALTER ROLE foreshadow SET work_mem = '9MB'") // of our own sessions, not the server's
	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}

	waitForChecklist(t, k, "readiness", ready)
	if got := s.ask(t, k, "SHOW pg_prewarm.autoprewarm_interval"); got != "1s" {
		t.Errorf("autoprewarm_interval = %s, want 1s", got)
	}
	if text, err := k.registry.successors["next"].control.ReadFile("postgresql.conf"); err != nil ||
		!strings.Contains(string(text), "\nwork_mem = '5MB'\n") {
		t.Errorf("settings: %s %v, want the server's work_mem of 5MB", text, err)
	}
	s.pg.Exec(t, "postgres", "ALTER SYSTEM SET max_connections = 90")
	s.pg.Restart(t)
	waitForChecklist(t, k, "readiness with more connections", func(l []Status) bool {
		return ready(l) && s.ask(t, k, "SHOW max_connections") == "90"
	})
}

func TestReadsServerSettingsWithoutSessionOverrides(t *testing.T) {
	t.Parallel()
	s := newSite(t, "work_mem=5MB", "timezone=Europe/Berlin", "app.tenant=acme", "plpgsql.variable_conflict=use_column")
	s.pg.Exec(t, "postgres", "ALTER ROLE foreshadow SET work_mem = '9MB'")
	s.pg.Exec(t, "postgres", "ALTER ROLE foreshadow SET app.tenant = 'agent'")
	s.pg.Exec(t, "shop", "GRANT EXECUTE ON FUNCTION pg_show_all_file_settings() TO foreshadow")
	s.o.DSN += " timezone=UTC options='-c statement_timeout=5000'"
	k, _ := s.open(t)
	got, err := k.source.readSettings(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"work_mem": "5MB", "TimeZone": "Europe/Berlin", "statement_timeout": "0", "app.tenant": "acme",
		"plpgsql.variable_conflict": "use_column"} {
		if got[name] != want {
			t.Errorf("%s is %q, want %q", name, got[name], want)
		}
	}
}

func TestLeavesOutSettingsUnknownToItsRelease(t *testing.T) {
	t.Parallel()
	control, err := postgres.NewControl("", pgtest.Dir(t), "")
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{"work_mem": "5MB", "from_the_next_release": "on", "pg_prewarm.autoprewarm": "on"}
	if got, err := (&configurer{}).unknownSettings(t.Context(), control, settings); !slices.Equal(got, []string{"from_the_next_release"}) {
		t.Errorf("unknown settings = %q, %v; want from_the_next_release", got, err)
	}
}

// ask asks the successor.
func (s *site) ask(t testing.TB, k *Keeper, sql string) string {
	t.Helper()
	conn, err := k.open(t.Context(), k.registry.successors["next"])
	if err != nil {
		return err.Error()
	}
	defer conn.Close(t.Context())
	var got string
	if err := conn.QueryRow(t.Context(), sql).Scan(&got); err != nil {
		return err.Error()
	}
	return got
}

func TestCopiesAuthenticationFilesFromOutsideTheDataDirectory(t *testing.T) {
	t.Parallel()
	etc := pgtest.Dir(t)
	files := map[string]string{
		"pg_hba.conf": "local all postgres trust\nlocal replication foreshadow trust\nlocal all foreshadow trust\n" +
			"hostssl all all 127.0.0.1/32 scram-sha-256\n",
		"pg_ident.conf": "",
	}
	cert, key := pgtest.Certificate(t)
	files["server.crt"], files["server.key"] = cert, key
	control, err := postgres.NewControl("", etc, "")
	if err != nil {
		t.Fatal(err)
	}

	for name, text := range files {
		if err := control.WriteFile(name, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}

	s := newSite(t, "hba_file="+filepath.Join(etc, "pg_hba.conf"), "ident_file="+filepath.Join(etc, "pg_ident.conf"), "ssl=on",
		"ssl_cert_file="+filepath.Join(etc, "server.crt"), "ssl_key_file="+filepath.Join(etc, "server.key"))
	s.pg.Exec(t, "postgres", "CREATE ROLE app LOGIN PASSWORD 'right'")
	k, _ := s.open(t)
	if err := s.create(t, k, s.plan(t, k)); err != nil {
		t.Fatal(err)
	}

	waitForChecklist(t, k, "readiness", ready)
	host, port, _ := strings.Cut(s.o.Listen, ":")
	for dsn, enters := range map[string]bool{
		"user=app password=right sslmode=require": true, "user=app password=wrong sslmode=require": false,
		"user=app password=right sslmode=disable": false, "user=foreshadow sslmode=require": false,
	} {
		conn, err := pgx.Connect(t.Context(), "host="+host+" port="+port+" dbname=shop "+dsn)
		if (err == nil) != enters {
			t.Errorf("%s: %v, want success = %t", dsn, err, enters)
		}
		if err == nil {
			_ = conn.Close(t.Context())
		}
	}

	if err := os.WriteFile(filepath.Join(etc, "pg_hba.conf"), []byte("include \"more.conf\"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, dataDir := range []string{"/data", etc} { // from there the backup brings others along, as they are then
		if _, err := k.config.authFiles(t.Context(), s.pg.Conn(t, "shop"), primary{local: true, dataDir: dataDir,
			hbaFile: filepath.Join(etc, "pg_hba.conf"), identFile: filepath.Join(etc, "pg_ident.conf")}, control); err == nil ||
			!strings.Contains(err.Error(), "includes other files") {
			t.Errorf("a file that includes others, with data in %s: %v; want a refusal", dataDir, err)
		}
	}
}

func TestCopiesThePrimarysCurrentCertificates(t *testing.T) {
	t.Parallel()
	p := primary{local: true, dataDir: filepath.Join(pgtest.Dir(t), "data")}
	control, err := postgres.NewControl("", pgtest.Dir(t), "")
	if err == nil {
		err = control.MakeDir(p.dataDir)
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"server.crt", "server.key", "tls/ca.crt"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(p.dataDir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(p.dataDir, name), []byte("new "+name), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	settings := map[string]string{"ssl_ca_file": p.dataDir + "/tls/ca.crt", "ssl_crl_file": "gone"}
	files, err := source{}.tlsFiles(t.Context(), nil, p, control, settings)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"server.crt": "new server.crt", "server.key": "new server.key",
		"foreshadow_ssl_ca_file": "new tls/ca.crt"} {
		if string(files[name]) != want {
			t.Errorf("%s has %q, want %q", name, files[name], want)
		}
	}

	if len(files) != 3 || settings["ssl_ca_file"] != "foreshadow_ssl_ca_file" || settings["ssl_crl_file"] != "gone" {
		t.Errorf("got %d files and settings %v, want 3 and only ssl_ca_file changed", len(files), settings)
	}
	secret := filepath.Join(pgtest.Dir(t), "secret")
	if err := os.WriteFile(secret, []byte("of root"), 0o600); err != nil {
		t.Fatal(err)
	}
	if text, err := p.readFile(t.Context(), secret); err == nil && os.Geteuid() == 0 {
		t.Errorf("read %q, which the primary's OS user may not read; want an error", text)
	}
}
