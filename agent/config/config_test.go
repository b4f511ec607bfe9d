package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
)

func parse(t *testing.T, yaml string, args ...string) (Settings, error) {
	t.Helper()
	var s Settings
	resolver, err := File(strings.NewReader(yaml))
	if err != nil {
		return s, err
	}
	k, err := kong.New(&s, append(Spellings(), kong.DefaultEnvars("FORESHADOW"), kong.Resolvers(resolver))...)
	if err != nil {
		t.Fatal(err)
	}
	_, err = k.Parse(args)
	return s, err
}

func TestFlagsOverrideEnvironmentAndFile(t *testing.T) {
	const yaml = "source:\n  dsn: host=file\nlisten: 127.0.0.1:1\nlog:\n  level: debug\ncluster:\n  peers: [a=h:1, b=h:2]\n"
	s, err := parse(t, yaml)
	if err != nil {
		t.Fatal(err)
	}
	if s.Source.DSN != "host=file" || s.Log.Level != "debug" || len(s.Cluster.Peers) != 2 || s.Source.Slot != "foreshadow" {
		t.Errorf("settings = %+v, want the file's values and the default slot", s)
	}
	t.Setenv("FORESHADOW_SOURCE_DSN", "host=environment")
	if s, _ = parse(t, yaml); s.Source.DSN != "host=environment" {
		t.Errorf("the environment must win over the file: %q", s.Source.DSN)
	}
	if s, _ = parse(t, yaml, "--source-dsn=host=flag"); s.Source.DSN != "host=flag" {
		t.Errorf("the flag must win over the environment: %q", s.Source.DSN)
	}
}

// YAML would read 2024_10 as a number, and an empty value as null.
func TestFileValuesKeepTheirSpelling(t *testing.T) {
	t.Parallel()
	s, err := parse(t, "source:\n  databases: [2024_10, 007, 'a,b']\n  slot: 0x1f\n  copies: 3\nadmin-listen: ''\n"+
		"users-file:\ninstances:\nshadow: &a {threads: 2}\ncluster:\n  id: 1e3\n  webhook: ~\n  peers: []\n")
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(s.Source.Databases, "|"); got != "2024_10|007|a,b" {
		t.Errorf("databases = %s, want 2024_10|007|a,b", got)
	}
	if s.Source.Slot != "0x1f" || s.Cluster.ID != "1e3" || s.Source.Copies != 3 || s.Shadow.Threads != 2 {
		t.Errorf("settings = %+v, want slot 0x1f, ID 1e3, 3 copies and 2 threads", s)
	}
	if s.Server.UsersFile != "" || s.Cluster.Webhook != "" || s.Server.AdminListen != "" || len(s.Cluster.Peers) != 0 {
		t.Errorf("settings = %+v, want no users file, webhook, admin address or peers", s)
	}
}

func TestUnknownKeyIsNamedInError(t *testing.T) {
	t.Parallel()
	if _, err := parse(t, "source:\n  dns: host=x\n"); err == nil || !strings.Contains(err.Error(), "source.dns") {
		t.Errorf("a misspelt key must be named, got %v", err)
	}
}

func TestNoSettingIsIgnoredSilently(t *testing.T) {
	t.Parallel()
	const exclusion = "source.exclude: [public.users.secret]\n"
	if s, err := parse(t, "\ufeff---\nverify:\n"+exclusion+"---\n# end\n"); err != nil || len(s.Source.Exclude) != 1 {
		t.Errorf("exclusions = %q, %v; want one", s.Source.Exclude, err)
	}

	for text, want := range map[string]string{
		"listen: :1\n---\n" + exclusion:          "begins in line 2",
		"---\n---\n---\n" + exclusion:            "begins in line 3",
		exclusion + exclusion:                    "already defined",
		exclusion + "source: {exclude: []}":      "source.exclude is set twice",
		"source: {exclude: {public.users.name}}": "unknown key source.exclude",
	} {
		if _, err := parse(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}

	app := kong.Must(&Settings{}, append(Spellings(), kong.DefaultEnvars("FORESHADOW"))...).Model
	environment := strings.Fields("FORESHADOW_SOURCE_EXCLUDES=a FORESHADOW_SOURCE_DSN=a FORESHADOW_OWN=a FORESHADOW_CLUSTER_PORT=1")
	if got := UnknownVariables(app, environment); !slices.Equal(got, []string{"FORESHADOW_SOURCE_EXCLUDES"}) {
		t.Errorf("unknown variables = %q, want only the misspelled one", got)
	}
}

func TestHarmlessPartsWithoutEffectCauseWarnings(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"tls:\n  # cert-file: server.crt\n":                      "tls in the settings file is not a setting",
		"source:\n  timeout:\n":                                  "source.timeout in the settings file is not a setting",
		"config: other.yaml":                                     "cannot include another",
		"listen: :1\n---\nlisten: :2\n":                          "begins in line 2",
		"source.exclude: [a.b]\n---\nsource: {exclude: [a.b]}\n": "begins in line 2",
		"listen: :1\n---\nA note.\n":                             "begins in line 2",
		"listen: :1\n---\na: [\n":                                "not valid YAML",
		"log-level: warn\nlog: {level: warn}\nverify:\n":         "",
	} {
		resolver, err := File(strings.NewReader(text))
		if err == nil {
			var flags struct {
				Settings
				Config string
			}
			_, err = kong.Must(&flags, append(Spellings(), kong.Resolvers(resolver))...).Parse(nil)
		}
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		if got := strings.Join(resolver.Warnings, "\n"); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: warnings = %q, want %q", text, got, want)
		}
	}
}

func TestSecondSettingsFileIsRefusedOnlyIfItHasASafeguard(t *testing.T) {
	t.Parallel()
	write := func(text string) string {
		name := filepath.Join(t.TempDir(), "settings.yaml")
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	first := write("listen: :1")

	names := FileNames([]string{"run", "--config", first, "--config=" + write("listen: :2")})
	if f, err := OpenFile(names[0], names[1:]...); err != nil || f.values["listen"] != ":1" || len(f.Warnings) == 0 {
		t.Errorf("settings = %+v, %v; want those of the first file, with a warning", f, err)
	}
	if _, err := OpenFile(first, write("source: {exclude: [public.users]}")); err == nil {
		t.Error("an exclusion in the second file is ignored")
	}
}

func TestCheckRejectsInvalidSettings(t *testing.T) {
	t.Parallel()
	good, err := parse(t, "source: {dsn: host=h user=u dbname=d}")
	if err != nil {
		t.Fatal(err)
	}
	if err := good.Check(); err != nil {
		t.Errorf("good settings: %v", err)
	}

	for name, change := range map[string]func(*Settings){
		"no primary":                         func(s *Settings) { s.Source.DSN = "" },
		"holds a password":                   func(s *Settings) { s.Source.DSN = "postgres://u:secret@h/d" },
		"holds a password ":                  func(s *Settings) { s.Source.DSN = "host=h password=secret" },
		"source.standbys: entry 2":           func(s *Settings) { s.Source.Standbys = []string{"db2:5433", "postgres://u:secret@db3"} },
		"source.standbys: entry 1":           func(s *Settings) { s.Source.Standbys = []string{"db2:port"} },
		"source.idle-standbys":               func(s *Settings) { s.Source.IdleStandbys = -1 },
		"must be set together":               func(s *Settings) { s.Server.TLSCertFile = "x" },
		"several agents":                     func(s *Settings) { s.Cluster.Peers = []string{"a=b:1"} },
		"not a size":                         func(s *Settings) { s.Instances.MaxSize = "big" },
		"source.wal-budget":                  func(s *Settings) { s.Source.WALBudget = "much" },
		"shadow.min-free":                    func(s *Settings) { s.Shadow.MinFree = "little" },
		"neither an age":                     func(s *Settings) { s.Shadow.Keep = "720h+much" },
		"not of the form schema.table=LIMIT": func(s *Settings) { s.Shadow.KeepTable = []string{"orders=1h"} },
		"not a size;":                        func(s *Settings) { s.Instances.MaxSize = "1kg" },
	} {
		s := good
		change(&s)
		if err := s.Check(); err == nil || !strings.Contains(err.Error(), strings.TrimSpace(name)) {
			t.Errorf("want an error that says %q, got %v", name, err)
		} else if strings.Contains(err.Error(), "secret") {
			t.Errorf("the error shows the password: %v", err)
		}
	}
}

func TestParseSizeAcceptsUnitsAndRejectsInvalidText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int64{"0": 0, "12": 12, "8kB": 8192, "512MB": 512 << 20, "2 GB": 2 << 30, "1TB": 1 << 40, "1.5GB": 3 << 29} {
		if got, err := ParseSize(text); err != nil || got != want {
			t.Errorf("ParseSize(%q) = %d, %v, want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "GB", "-1", "1,5GB", "99999999999TB"} {
		if _, err := ParseSize(text); err == nil {
			t.Errorf("ParseSize(%q) must fail", text)
		}
	}
}

func TestPostgreSQLSpellingsAreAccepted(t *testing.T) {
	t.Parallel()
	s, err := parse(t, "source: {dsn: host=h, failover: off, renew: 1h30m, wal-budget: -1}\nadmin-listen: off\n"+
		"shadow: {keep: 30d + 10GB, memory: 1073741824, seal: 500 ms}\nverify: {interval: OFF}\nforecast: {interval: 15min}\n"+
		"instances: {ttl: 7 days, require-activation: On, masking: Strict}\nlog: {level: WARNING}\n", "--log-format=JSON", "--no-source-triggers")
	if err != nil || s.Check() != nil {
		t.Fatalf("parse: %v, Check: %v, want no errors", err, s.Check())
	}
	age, size, _ := ParseKeep(s.Shadow.Keep)
	for i, c := range [][2]any{
		{s.Source.Failover, false}, {s.Source.Triggers, false}, {s.Source.Renew, 90 * time.Minute}, {s.Source.WALBudget, "0"},
		{s.Server.AdminListen, ""}, {age, 720 * time.Hour}, {size, int64(10 << 30)}, {s.ShadowMemory(), "1073741824B"},
		{s.Shadow.Seal, 500 * time.Millisecond}, {s.Verify.Interval, time.Duration(0)}, {s.Forecast.Interval, 15 * time.Minute},
		{s.Instances.TTL, 168 * time.Hour}, {s.Instances.RequireActivation, true}, {s.Instances.Masking, "strict"},
		{s.Log.Level, "warn"}, {s.Log.Format, "json"},
	} {
		if c[0] != c[1] {
			t.Errorf("value %d is %v, want %v", i, c[0], c[1])
		}
	}
}

func TestInvalidValueErrorsNameKeyNotFlag(t *testing.T) {
	t.Parallel()
	for yaml, want := range map[string]string{
		"shadow: {keep: 30}":                     "shadow.keep: 30 without a unit means 30 bytes; did you mean 30d",
		"shadow: {keep: 6M}":                     "shadow.keep: ",
		"shadow: {keep-table: [public.t=1h+90]}": "shadow.keep-table: 90 without a unit",
		"source-wal-budget: 16":                  "source.wal-budget: 16 without a unit means 16 bytes; did you mean 16GB",
		"source-wal-budgt: 16GB":                 "unknown key source.wal-budgt",
		"shadow: {memory: '1,5GB'}":              "shadow.memory: ",
		"shadow: {memory: 512}":                  "shadow.memory: 512 without a unit",
		"shadow: {threads: many}":                "shadow.threads: ",
		"shadow: {threads: -2}":                  "shadow.threads: ",
		"shadow: {seal: off}":                    "shadow.seal: ",
		"successor: {wal-keep: much}":            "successor.wal-keep: ",
		"verify: {interval: 30}":                 "verify.interval: ",
		"source-failover: maybe":                 "source.failover: ",
		"log: {level: loud}":                     "log.level: ",
		"listen: 41201":                          "listen: ",
		"admin-listen: localhost:99999":          "admin-listen: ",
		"notices: {webhook: chat.example/hook}":  "notices.webhook ",
	} {
		s, err := parse(t, "source: {dsn: host=h}\n"+yaml)
		if err == nil {
			err = s.Check()
		}
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "--") {
			t.Errorf("%s: got %v, want %q", yaml, err, want)
		}
	}
}

func TestShownSettingsUseFileKeysAndHideSecrets(t *testing.T) {
	t.Parallel()
	s := Settings{Source: Source{DSN: "host=db1 password=token", Local: "host=db2 sslpassword=token",
		PasswordCommand: "echo token", WALBudget: "1GB"}}
	shown := s.Shown()
	for _, want := range [][2]string{{"source.wal-budget", "1GB"}, {"source.password-command", "(set)"},
		{"notices.command", ""}} {
		if !slices.Contains(shown, want) {
			t.Errorf("%q is missing", want)
		}
	}
	if text := fmt.Sprint(shown); strings.Contains(text, "token") || !strings.Contains(s.Source.DSN, "token") {
		t.Errorf("a secret is shown, or the settings were changed: %s", text)
	}
}
