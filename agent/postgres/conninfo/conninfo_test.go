package conninfo

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLibpqParametersAreCheckedAndNotSentAsSettings(t *testing.T) {
	t.Parallel()
	for _, words := range []string{
		"keepalives=1 keepalives_idle=30 keepalives_interval=10 keepalives_count=3", "keepalives=0",
		"tcp_user_timeout=10000", "gssencmode=disable",
		"gssencmode=prefer", "hostaddr=127.0.0.1", "ssl_min_protocol_version=TLSv1.2 ssl_max_protocol_version=TLSv1.3",
		"load_balance_hosts=random",
		"connect_timeout=5 channel_binding=prefer", "sslcompression=0", "client_encoding=auto", "replication=database",
		"target_session_attrs=read-write",
		"sslnegotiation=postgres", "require_auth=scram-sha-256", "sslsni=0",
	} {
		for _, dsn := range []string{"host=h user=u dbname=d " + words, "postgres://u@h/d?" + strings.ReplaceAll(words, " ",
			"&")} {
			c, err := Parse(dsn)
			if err != nil {
				t.Errorf("%s: %v", dsn, err)
			} else if len(c.RuntimeParams) > 0 {
				t.Errorf("%s: %v goes to the server", dsn, c.RuntimeParams)
			}
		}
	}

	for dsn, cause := range map[string]string{
		"host=h gssencmode=require": "GSSAPI", "host=h gssencmode=often": "gssencmode",
		"host=h keepalives_idle=soon": "keepalives_idle", "host=h hostaddr=db1": "hostaddr",
		"host=a,b hostaddr=10.0.0.1": "hostaddr", "host=h ssl_min_protocol_version=SSLv3": "ssl_min_protocol_version",
		"host=h sslcrl=/x":                   "sslcrl",
		"host=h target_session_attrs=master": "target_session_attrs", "host=h sslmode=often": "sslmode",
		"service=nowhere": "service", "host=h load_balance_hosts=1": "load_balance_hosts",
	} {
		if _, err := Parse(dsn); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v does not name %s", dsn, err, cause)
		}
	}
	if _, err := Parse("host=h password=my secret"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("error = %v, want one without the password", err)
	}
}

func TestEachHostGetsItsAddressAndTLSSettings(t *testing.T) {
	t.Parallel()
	c, err := Parse("host=db1,db2 port=1,2 hostaddr=10.0.0.1,::1 dbname=d sslmode=verify-full ssl_min_protocol_version=TLSv1.3")
	if err != nil {
		t.Fatal(err)
	}
	for host, want := range map[string]string{"db1": "10.0.0.1", "db2": "::1"} {
		if got, err := c.LookupFunc(t.Context(), host); err != nil || len(got) != 1 || got[0] != want {
			t.Errorf("%s is at %v, %v; want %s", host, got, err, want)
		}
	}

	if c.TLSConfig.ServerName != "db1" || c.TLSConfig.MinVersion != tls.VersionTLS13 ||
		c.Fallbacks[0].TLSConfig.MinVersion != tls.VersionTLS13 {
		t.Errorf("TLS: %+v, want server db1 and at least TLS 1.3 for both hosts", c.TLSConfig)
	}
	if c, err = Parse("hostaddr=10.0.0.1 user=u dbname=d"); err != nil || c.Host != "10.0.0.1" {
		t.Errorf("an address without a host: %v, want it used as the host", err)
	}

	if c, err = Parse("host=h fallback_application_name=ours"); err != nil ||
		c.RuntimeParams["application_name"] != "ours" {
		t.Errorf("fallback_application_name: %v, want it used as application_name", err)
	}
	if c, err = Parse("host=a,b,c load_balance_hosts=random sslmode=prefer"); err != nil || len(c.Fallbacks) != 5 ||
		c.Fallbacks[0].Host != c.Host {
		t.Errorf("load_balance_hosts: %v, want 5 fallbacks, grouped by host", err)
	}
}

func TestParseReadsServiceFileAndEnvironment(t *testing.T) {
	file := filepath.Join(t.TempDir(), "services")
	if err := os.WriteFile(file, []byte("[shop]\nhost=db1\nkeepalives_idle=30\ndbname=shop\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PGSERVICEFILE", file)
	t.Setenv("PGGSSENCMODE", "disable")
	t.Setenv("PGHOSTADDR", "10.0.0.9")
	c, err := Parse("service=shop user=u")
	if err != nil || c.Host != "db1" || c.Database != "shop" || len(c.RuntimeParams) > 0 {
		t.Fatalf("Parse = %+v, %v; want the service's host and database", c, err)
	}
	if got, _ := c.LookupFunc(t.Context(), "db1"); len(got) != 1 || got[0] != "10.0.0.9" {
		t.Errorf("PGHOSTADDR: %v, want 10.0.0.9", got)
	}
}

func TestPasswordsAreQuotedAndRemoved(t *testing.T) {
	t.Parallel()
	for _, dsn := range []string{"host=h user=u dbname=d", "postgres://u@h:1/d?sslmode=disable",
		"postgres://u@a:1,b:2/d"} {
		with := With(dsn, "password", `it's \ 'x'&+%`)
		if c, err := Parse(with); err != nil || c.Password != `it's \ 'x'&+%` {
			t.Errorf("%s: %v, want the password unchanged", with, err)
		}
		if got := WithoutPassword(with); got != dsn || HasPassword(got) || !HasPassword(with) {
			t.Errorf("%s without its password is %s, want %s", with, got, dsn)
		}
	}

	for dsn, want := range map[string]string{
		"postgres://u:secret@h:1/d":                   "postgres://u@h:1/d",
		"postgres://u@h/d?password=x&sslmode=disable": "postgres://u@h/d?sslmode=disable",
		"user=u password = 'a b' dbname=d":            "user=u  dbname=d", "user=u passfile=/x": "user=u passfile=/x",
		"password=secret": "",
	} {
		if got := WithoutPassword(dsn); got != want {
			t.Errorf("WithoutPassword(%s) = %q, want %q", dsn, got, want)
		}
	}

	if got := Where("postgres://u:secret@h:1/d"); got != "host=h port=1 user=u dbname=d" {
		t.Errorf("Where = %q, want host, port, user and dbname only", got)
	}
	if got := Where("host=a,b,b port=1,1,2 user=u dbname=d sslmode=prefer"); got != "host=a,b,b port=1,1,2 user=u dbname=d" {
		t.Errorf("Where = %q, want each host and port once", got)
	}
}

func TestAsReplacesTheUserAndKeepsTheDatabase(t *testing.T) {
	t.Setenv("PGPORT", "6000")
	for dsn, want := range map[string]string{
		"host=h user='the admin' password=x dbname=d sslmode=require": "host=h dbname=d sslmode=require user=agent port=6000",
		"postgres://admin:x@h:1/d?sslmode=require":                    "postgres://agent@h:1/d?sslmode=require",
		"postgres://h/d": "postgres://agent@h/d?port=6000",
		"postgres:///d?host=/run/pg&user=admin&sslmode=disable": "postgres://agent@/d?host=/run/pg&sslmode=disable&port=6000",
		"postgres://h1:1,h2:2/d?user=admin":                     "postgres://agent@h1:1,h2:2/d",
		"host=/run/pg port=1 dbname=d":                          "host=/run/pg port=1 dbname=d user=agent",
		"host=h port=1 user=admin":                              "host=h port=1 dbname='admin' user=agent",
		"postgres://admin@h:1":                                  "postgres://agent@h:1?dbname=admin",
	} {
		if got, err := As(dsn, "agent"); err != nil || got != want {
			t.Errorf("As(%s) = %q, %v; want %q", dsn, got, err, want)
		}
	}

	for _, name := range []string{`My "shop" 5%`, `it's`, `back\slash`} {
		t.Setenv("PGDATABASE", name)
		got, err := As("host=h", "agent")
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv("PGDATABASE", "another")
		if c, err := Parse(With(got, "sslmode", "disable")); err != nil || c.Database != name {
			t.Errorf("database %q is lost in %q: %v", name, got, err)
		}
	}
}

func TestPasswordFileIsRereadAndHiddenFromLibpq(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "pass word")
	for _, dsn := range []string{"host=h dbname=d", "postgres://u@h/d"} {
		with := With(dsn, PasswordFile, file)
		for _, password := range []string{"first", "second"} {
			if err := os.WriteFile(file, []byte(password+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			if c, err := Parse(with); err != nil || c.Password != password || len(c.RuntimeParams) > 0 {
				t.Errorf("%s: %v, want the password %q and no runtime parameter", with, err, password)
			}
		}
		if got := WithoutPassword(with); got != dsn {
			t.Errorf("%s for libpq is %s, want %s", with, got, dsn)
		}
		if _, err := Parse(With(dsn, PasswordFile, file+".lost")); err == nil {
			t.Error("a missing password file was accepted, want an error")
		}
	}
}
