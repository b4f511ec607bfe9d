package agent

import (
	"context"
	"encoding/json"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"foreshadow/agent/config"
	"foreshadow/sql/engine"
)

// metric defines a counter, if its name ends in _total, or a gauge. It is read from the agent or from each database,
// and reading must not wait for the primary or for a statement.
type metric struct {
	name, help string
	labels     []string // their values come from closed sets
	agent      func(emitFunc)
	database   func(*Database, emitFunc)
}

func agentMetric(name, help string, read func(emitFunc), labels ...string) metric {
	return metric{name: name, help: help, labels: labels, agent: read}
}

func databaseMetric(name, help string, read func(*Database, emitFunc), labels ...string) metric {
	return metric{name: name, help: help, labels: labels, database: read}
}

// emitFunc emits a value with its label values. Unknown values are not emitted.
type emitFunc func(value float64, labels ...string)

// at emits a timestamp unless it is zero.
func (to emitFunc) at(t time.Time, labels ...string) {
	if !t.IsZero() {
		to(float64(t.UnixMilli())/1000, labels...)
	}
}

// size emits a size setting in bytes unless it is unlimited.
func (to emitFunc) size(text string) {
	if n, err := config.ParseSize(text); err == nil && n > 0 {
		to(float64(n))
	}
}

// state emits 1 for the current state and 0 for the others.
func (to emitFunc) state(now string, all []string) {
	for _, s := range all {
		to(boolValue(s == now), s)
	}
}

func (to emitFunc) counts(found map[string]int, all []string) {
	for _, s := range all {
		to(float64(found[s]), s)
	}
}

// renamed maps former metric names, which dashboards may still use, to the current ones.
var renamed = map[string]string{
	"foreshadow_verify_differing_rows_count":     "foreshadow_verify_differing_rows",
	"foreshadow_pgwire_connections_count":        "foreshadow_pgwire_connections",
	"foreshadow_cluster_open_requests_count":     "foreshadow_cluster_open_requests",
	"foreshadow_cluster_archived_requests_count": "foreshadow_cluster_archived_requests",
	"foreshadow_audit_behind_count":              "foreshadow_audit_behind_entries",
	"foreshadow_notice_dead_count":               "foreshadow_notice_dead_deliveries",
	"foreshadow_policy_unjudged_count":           "foreshadow_policy_unjudged_policies",
	"foreshadow_mirror_warnings_count":           "foreshadow_mirror_warnings",
	"foreshadow_orchestrator_ready_count":        "foreshadow_orchestrator_ready_instances",
}

// metrics lists all metrics. testdata/metrics.txt repeats the names to catch accidental renames.
func (a *Agent) metrics() []metric {
	all := slices.Concat(a.captureMetrics(), a.storeMetrics(), a.forecastMetrics(), a.clientMetrics(), a.clusterMetrics())
	for old, now := range renamed {
		m := all[slices.IndexFunc(all, func(m metric) bool { return m.name == now })]
		m.name, m.help = old, "Former name of "+now+"."
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b metric) int { return strings.Compare(a.name, b.name) })
	return all
}

func (m metric) kind() prometheus.ValueType {
	if strings.HasSuffix(m.name, "_total") {
		return prometheus.CounterValue
	}
	return prometheus.GaugeValue
}

// collector reads all metrics at each scrape. If several databases can be followed, per-database metrics get a database
// label.
type collector struct {
	metrics   []metric
	databases *Set
}

func (c collector) describe(m metric) (d *prometheus.Desc, named bool) {
	if m.database != nil && len(c.databases.settings.Source.Databases) > 0 {
		return prometheus.NewDesc(m.name, m.help, append([]string{"database"}, m.labels...), nil), true
	}
	return prometheus.NewDesc(m.name, m.help, m.labels, nil), false
}

// openMetrics registers the components' metrics until the agent is closed.
func (a *Agent) openMetrics() error {
	c := collector{a.metrics(), a.databases}
	a.closers = append(a.closers, func() error { a.registry.Unregister(c); return nil })
	return a.registry.Register(c)
}

// newRegistry registers the metrics that exist before any component is open.
func (a *Agent) newRegistry() *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		a.statements.duration, a.statements.errors,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "foreshadow_build_info",
			Help:        "Always 1, labeled with the version of the agent.",
			ConstLabels: prometheus.Labels{"version": a.options.Version, "go": runtime.Version()}},
			func() float64 { return 1 }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "foreshadow_ready_bool",
			Help: "1 once the initial copy is done and clients are served."},
			func() float64 { ready, _ := a.health(); return boolValue(ready) }))
	return r
}

// Describe implements prometheus.Collector.
func (c collector) Describe(to chan<- *prometheus.Desc) {
	for _, m := range c.metrics {
		d, _ := c.describe(m)
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	for _, m := range c.metrics {
		desc, named := c.describe(m)
		if m.agent != nil {
			m.agent(func(v float64, labels ...string) {
				to <- prometheus.MustNewConstMetric(desc, m.kind(), v, labels...)
			})
			continue
		}
		for _, d := range c.databases.List() {
			if d.inactive.Load() && !strings.HasPrefix(m.name, "foreshadow_capture_retained_") { // its alerts would never resolve
				continue
			}
			m.database(d, func(v float64, labels ...string) {
				if named {
					labels = append([]string{strings.ToValidUTF8(d.Name, "?")}, labels...)
				}
				to <- prometheus.MustNewConstMetric(desc, m.kind(), v, labels...)
			})
		}
	}
}

// metricRows is the view foreshadow.metrics.
func (v Views) metricRows(context.Context, engine.Login) (rows [][]any, err error) {
	families, err := v.registry.Gather()
	for _, f := range families {
		for _, m := range f.GetMetric() {
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			text, _ := json.Marshal(labels) // cannot fail for strings
			add := func(name string, value float64) { rows = append(rows, []any{name, string(text), value}) }
			if h := m.GetHistogram(); h != nil {
				add(f.GetName()+"_count", float64(h.GetSampleCount()))
				add(f.GetName()+"_sum", h.GetSampleSum())
			} else if s := m.GetSummary(); s != nil {
				add(f.GetName()+"_count", float64(s.GetSampleCount()))
				add(f.GetName()+"_sum", s.GetSampleSum())
			} else {
				add(f.GetName(), m.GetGauge().GetValue()+m.GetCounter().GetValue()) // only one is set
			}
		}
	}
	return rows, err
}

func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// health reports readiness; liveness does not depend on it. Once any database has been copied completely, the agent
// stays ready while tables or further databases are copied.
func (a *Agent) health() (bool, string) {
	select {
	case <-a.ready:
		return true, "ready"
	default:
	}
	if !a.opened.Load() {
		return false, "the agent is opening its data"
	}
	select {
	case <-a.mirror.Ready():
		for _, d := range a.databases.List() {
			if s, err := d.Shadow.State(context.Background()); err == nil && s.Whole {
				return true, "ready, while tables are copied"
			}
		}
	default:
	}
	return false, "the initial copy is not done"
}
