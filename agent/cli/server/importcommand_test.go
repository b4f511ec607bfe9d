package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/cli"
)

func TestImportDDLLeavesAFileForTheAgent(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	history, settings := filepath.Join(dir, "ddl.csv"), filepath.Join(dir, "foreshadow.yaml")
	for name, text := range map[string]string{
		history:  "project,timestamp,committed_at,migration,table,kind,object\nshop,2024-09-24T11:35:30Z,,1,users,create_table,\nshop,2024-10-24T11:35:30Z,,2,users,add_column,a\n",
		settings: "data-dir: " + dir + "\nsource:\n  dsn: dbname=shop\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	run := func(args ...string) (int, string) {
		var out bytes.Buffer
		code := cli.Main(append([]string{"import", "ddl"}, args...), nil, &out, &out)
		return code, out.String()
	}

	if code, out := run("--csv", history, "--data-dir", dir); code != 1 || !strings.Contains(out, "no agent has used the data directory") {
		t.Errorf("import without an agent = %d, %q; want 1 and an unused data directory", code, out)
	}
	if err := os.Mkdir(filepath.Join(dir, "import"), 0o700); err != nil {
		t.Fatal(err)
	}
	if code, out := run("--csv", history, "--config", settings); code != 0 || !strings.Contains(out, "2 changes of tables from 2024-09-24 to 2024-10-24") {
		t.Errorf("import = %d, %q; want 0 and 2 changes", code, out)
	}

	left, err := filepath.Glob(filepath.Join(dir, "import", "*.ddl.csv"))
	if err != nil || len(left) != 1 {
		t.Fatalf("files for the agent = %v, %v; want one", left, err)
	}
	if text, err := os.ReadFile(left[0]); err != nil || string(text) != "timestamp,table,kind,object\n2024-09-24T11:35:30Z,users,create_table,\n2024-10-24T11:35:30Z,users,add_column,a\n" {
		t.Errorf("imported file = %q, %v; want both changes of users", text, err)
	}
	if code, out := run("--csv", history, "--data-dir", dir, "--project", "other"); code != 1 || !strings.Contains(out, `project "other" does not exist`) || !strings.Contains(out, "hint: Its projects are shop") {
		t.Errorf("import of an unknown project = %d, %q; want 1 and the known projects", code, out)
	}
}

func TestImportPrometheusAuthenticatesAndNamesMissingSeries(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if user != "me" || password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		result := "[]"
		if strings.HasPrefix(r.FormValue("query"), "sum(rate(pg_stat_database_xact_commit") {
			start, _ := time.Parse(time.RFC3339, r.FormValue("start"))
			result = fmt.Sprintf(`[{"metric":{},"values":[[%d,"12.5"]]}]`, start.Unix())
		}
		fmt.Fprintf(w, `{"status":"success","data":{"resultType":"matrix","result":%s}}`, result)
	}))
	defer server.Close()

	dir := t.TempDir()
	password := filepath.Join(dir, "password")
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "import"), 0o700), os.WriteFile(password, []byte("secret\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	run := func(args ...string) (int, string) {
		var out bytes.Buffer
		code := cli.Main(append([]string{"import", "prometheus", "--url", server.URL, "--database", "shop", "--data-dir", dir, "--days", "10"}, args...), nil, &out, &out)
		return code, out.String()
	}

	if code, out := run(); code != 1 || !strings.Contains(out, "rejected the credentials") || !strings.Contains(out, "--token-file") {
		t.Errorf("import without a login = %d, %q; want 1 and rejected credentials", code, out)
	}
	if code, out := run("--user", "me"); code != 1 || !strings.Contains(out, "--password-file") {
		t.Errorf("import without a password = %d, %q; want 1 and a hint", code, out)
	}
	if left, _ := os.ReadDir(filepath.Join(dir, "import")); len(left) != 0 {
		t.Errorf("failed imports left %v, want no file", left)
	}

	code, out := run("--user", "me", "--password-file", password)
	if code != 0 || !strings.Contains(out, "1 values since") || !strings.Contains(out, "no history of db.rollbacks") || !strings.Contains(out, "db.commits") {
		t.Errorf("import = %d, %q; want 0, one value of db.commits and none of db.rollbacks", code, out)
	}
	left, err := filepath.Glob(filepath.Join(dir, "import", "*.series.csv"))
	if err != nil || len(left) != 1 {
		t.Fatalf("files for the agent = %v, %v; want one", left, err)
	}
	if text, err := os.ReadFile(left[0]); err != nil || !regexp.MustCompile(`^db\.commits,\d{4}-\d\d-\d\dT\d\d:00:00Z,12\.5\n$`).Match(text) {
		t.Errorf("imported file = %q, %v; want one hour of db.commits at 12.5", text, err)
	}
}
