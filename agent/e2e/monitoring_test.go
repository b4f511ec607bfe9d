//go:build monitoring

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/cluster/kernel"
)

var prometheus = flag.String("prometheus", "", "folder of prometheus and promtool, for TestMonitoringRulesAndPanelsWorkInPrometheus")

// quiet are the panels that may be empty on an agent where nothing is wrong.
var quiet = []string{"Limits that end first", "Errors", "Oldest request", "Predictive instances"}

func TestMonitoringRulesAndPanelsWorkInPrometheus(t *testing.T) {
	d := startDev(t, "")
	admin := regexp.MustCompile(`msg="admin listening" addr=(\S+)`).FindStringSubmatch(d.text())
	if admin == nil {
		t.Fatalf("the log does not name the address for metrics:\n%s", d.text())
	}

	ask := startPrometheus(t, admin[1])
	eventually(t, "two scrapes", func() bool {
		d.value(t, "analyst", "shop", "SELECT count(*) FROM orders")
		return strings.Contains(ask("query", "count_over_time(foreshadow_build_info[1m]) > 5"), `"value"`)
	})

	for panel, queries := range dashboard(t) {
		for _, q := range queries {
			answer := ask("query", q)
			if !strings.Contains(answer, `"status":"success"`) {
				t.Errorf("panel %s: query %s failed:\n%s", panel, q, answer)
			} else if !strings.Contains(answer, `"value"`) && !slices.Contains(quiet, panel) {
				t.Errorf("%s shows nothing: %s", panel, q)
			}
		}
	}

	eventually(t, "the alerts are evaluated", func() bool { return !strings.Contains(ask("rules", ""), `"health":"unknown"`) })
	if rules := ask("rules", ""); strings.Contains(rules, `"health":"err"`) || !strings.Contains(rules, "ForeshadowDown") {
		t.Errorf("the alerts: %s, want ForeshadowDown and no failing rule", rules)
	}
	if firing := ask("alerts", ""); strings.Contains(firing, "alertname") {
		t.Errorf("alerts about an agent that is well: %s", firing)
	}
}

// dashboard gives the queries of each panel, for all agents and databases.
func dashboard(t *testing.T) map[string][]string {
	text, err := os.ReadFile("../../deploy/monitoring/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &board); err != nil {
		t.Fatal(err)
	}
	all := map[string][]string{}
	for _, p := range board.Panels {
		for _, q := range p.Targets {
			all[p.Title] = append(all[p.Title],
				strings.NewReplacer("$instance", ".*", "$database", ".*", "$__rate_interval", "20s").Replace(q.Expr))
		}
	}
	return all
}

// startPrometheus scrapes an address every second, and gives what asks its API.
func startPrometheus(t *testing.T, target string) (ask func(what, query string) string) {
	dir := t.TempDir()
	alerts, err := filepath.Abs("../../deploy/monitoring/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "prometheus.yml"), fmt.Sprintf(`global: {scrape_interval: 1s, evaluation_interval: 2s}
rule_files: [%q]
scrape_configs: [{job_name: foreshadow, static_configs: [{targets: [%q]}]}]
`, alerts, target))
	addr := pgtest.FreeAddress(t)
	var log strings.Builder
	cmd := exec.Command(filepath.Join(*prometheus, "prometheus"), "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+addr)
	cmd.Stderr, cmd.SysProcAttr = &log, kernel.WithParentDeathSignal(&syscall.SysProcAttr{}, syscall.SIGKILL)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Logf("prometheus: %v\n%s", err, log.String())
		}
	})

	return func(what, query string) string {
		r, err := http.Get("http://" + addr + "/api/v1/" + what + "?query=" + url.QueryEscape(query))
		if err != nil {
			return err.Error() // it has not started yet
		}
		defer r.Body.Close()
		text, _ := io.ReadAll(r.Body)
		return string(text)
	}
}
