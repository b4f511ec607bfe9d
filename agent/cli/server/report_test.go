package server_test

import (
	"strings"
	"testing"

	"foreshadow/agent/cli"
	"foreshadow/agent/postgres/pgtest"
)

func TestReportExitStatusFollowsFindingsAndFlags(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE ROLE nobody LOGIN; CREATE TABLE t (day date) PARTITION BY RANGE (day); "+
		"CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (current_date - 20) TO (current_date + 20)")
	pg.Exec(t, "postgres", "CREATE DATABASE restarted")
	pg.Exec(t, "restarted", `CREATE TABLE unused (id serial PRIMARY KEY); CREATE TABLE users (id serial PRIMARY KEY);
		ALTER SEQUENCE users_id_seq RESTART 2140000000; CREATE SEQUENCE "Odd %s" AS integer START 2140000000`)
	pg.Exec(t, "restarted", `CREATE SEQUENCE "##[error]" AS integer START 2140000000`)
	dsn, restarted := pg.DSN("postgres", "postgres"), pg.DSN("postgres", "restarted")
	for _, c := range []struct {
		flags []string
		code  int
		want  string
	}{
		{nil, 0, "partition_range public.t.day"},
		{[]string{"--fail-within", "30d"}, 1, "CRITICAL"},
		{[]string{"--fail-within", "1 week", "--format", "json"}, 0, `"severity": "critical"`},
		{[]string{"--fail-within", "1 week", "--source", pg.DSN("nobody", "postgres")}, 2, "may not read"},
		{[]string{"--fix", "public.t.day"}, 0, "ATTACH PARTITION"},
		{[]string{"--fix", "public.t.day", "--cleanup"}, 0, "nothing to clean up"},
		{[]string{"--cleanup"}, 2, "needs --fix"},
		{[]string{"--fix", "t.day"}, 2, `did you mean "public.t.day"?`},
		{[]string{"--source", restarted, "--fix", "public.users.id"}, 0, "bigint"},
		{[]string{"--source", restarted, "--fix", "public.Odd %s"}, 0, "bigint"},
		{[]string{"--source", restarted}, 0, "public.## [error]"},
		{[]string{"--source", restarted, "--format", "json"}, 0, `public.##\u005berror]`},
		{[]string{"--source", restarted, "--fix", "public.unused.id"}, 2, "no finding"},
		{[]string{"--fail-within", "30d", "--acknowledge", "partition_range public.t.day until 2999-01-01 because it ends"},
			0, "INFO, acknowledged"},
		{[]string{"--acknowledge", "disk host until tomorrow because x"}, 2, "not a date"},
		{[]string{"--acknowledge", "disk host until 2999-01-01"}, 2, "because REASON"},
		{[]string{"--fix", "nothing"}, 2, "no finding"},
		{[]string{"--fail-within", "soon"}, 2, "not a time"},
		{[]string{"--disk-size", "large"}, 2, "not a size"},
		{[]string{"--previous", "report.go"}, 2, "not the output of report"},
		{[]string{"--replica", dsn}, 2, "not a standby"},
		{[]string{"--source", pg.DSN("postgres", "missing")}, 2, "does not exist"},
	} {
		var out strings.Builder
		code := cli.Main(append([]string{"report", "--source", dsn, "--disk-size", "1TB"}, c.flags...), nil, &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("%v: exit status %d, want %d and %q:\n%s", c.flags, code, c.code, c.want, &out)
		}
	}
}
