package agent

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/orchestrator"
	"foreshadow/cluster"
	"foreshadow/cluster/raftnode"
	"foreshadow/forecast"
	"foreshadow/sql/sqlerr"
)

// The states of predictive instances and policies, and the outcomes of policies' runs.
var (
	instanceStates = []string{orchestrator.Planned, orchestrator.Building, orchestrator.Ready, orchestrator.Failed,
		orchestrator.Dropping}
	policyStates = []string{policy.Watching, policy.Warned, policy.Fired, policy.Waiting, policy.Paused, policy.NoData,
		policy.Failed, policy.Ended}
	runOutcomes = []string{policy.Running, policy.Done, policy.Requested, policy.Skipped, policy.Failed}
)

// forecastMetrics are those of forecasts and of what rests on them.
func (a *Agent) forecastMetrics() []metric {
	return []metric{
		ofDatabase("foreshadow_predict_last_run_timestamp_seconds", "When the forecasts in force were made.",
			func(d *database, to give) { at, _ := d.predictor.Last(); to.at(at) }),
		ofDatabase("foreshadow_predict_failing_bool", "1 while the forecasts cannot be renewed.",
			func(d *database, to give) { to(truth(d.predictor.Failed())) }),
		ofDatabase("foreshadow_predict_limit_timestamp_seconds", "When the first limit of each kind is reached: the early "+
			"date, with one chance in ten that it comes sooner, and the median. Not given while none is in sight.",
			func(d *database, to give) { _, limits := d.predictor.Last(); firstLimits(limits, to) }, "kind", "date"),
		ofAgent("foreshadow_orchestrator_instances", "Predictive instances by state.",
			func(to give) { to.counts(a.instanceStates(), instanceStates) }, "state"),
		ofAgent("foreshadow_orchestrator_ready_instances", "Predictive instances that accept connections.",
			func(to give) { to(float64(a.instanceStates()[orchestrator.Ready])) }),
		ofAgent("foreshadow_policy_policies", "Policies of this agent by state.",
			func(to give) { to.counts(a.policyStates(), policyStates) }, "state"),
		ofAgent("foreshadow_policy_unjudged_policies", "Policies that cannot be judged, for lack of data or for an error.",
			func(to give) { s := a.policyStates(); to(float64(s[policy.NoData] + s[policy.Failed])) }),
		ofAgent("foreshadow_policy_runs", "Runs of policies in the last 400 days, by outcome.", func(to give) {
			found := map[string]int{}
			for _, r := range a.policies.Runs() {
				found[r.Outcome]++
			}
			to.counts(found, runOutcomes)
		}, "outcome"),
		ofAgent("foreshadow_notice_dead_deliveries", "Notices that a receiver did not take within a day.",
			func(to give) { to(float64(a.notices.Dead())) }),
		ofAgent("foreshadow_notice_waiting_deliveries", "Notices that are still tried.", func(to give) {
			n := 0
			for _, d := range a.notices.List() {
				if d.State == notice.Waiting {
					n++
				}
			}
			to(float64(n))
		}),
		ofAgent("foreshadow_successor_ready_bool", "1 while a successor of the primary is ready to take over.",
			func(to give) { to(truth(a.successors.ready())) }),
	}
}

// firstLimits gives the earliest dates of each kind of limit. A column that runs out of NULLs is none to be warned of.
func firstLimits(limits []forecast.Limit, to give) {
	early, median := map[string]time.Time{}, map[string]time.Time{}
	sooner := func(first map[string]time.Time, kind string, at time.Time) {
		if before, ok := first[kind]; !at.IsZero() && (!ok || at.Before(before)) {
			first[kind] = at
		}
	}
	for _, l := range limits {
		if l.Kind != "not_null" {
			sooner(early, l.Kind, l.P10)
			sooner(median, l.Kind, l.P50)
		}
	}
	for _, kind := range forecast.LimitKinds {
		to.at(early[kind], kind, "early")
		to.at(median[kind], kind, "median")
	}
}

func (a *Agent) instanceStates() map[string]int {
	states := map[string]int{}
	for _, i := range a.instances.List() {
		states[i.State]++
	}
	return states
}

func (a *Agent) policyStates() map[string]int {
	states := map[string]int{}
	for _, s := range a.policies.Status() {
		states[s.State]++
	}
	return states
}

// clusterMetrics are those of decisions and of the agents that make them together.
func (a *Agent) clusterMetrics() []metric {
	figure := func(value func(cluster.Figures) float64) func(give) {
		return func(to give) { to(value(a.cluster.Figures())) }
	}
	return []metric{
		ofAgent("foreshadow_cluster_leader_known_bool", "1 while a leader of the agents is known.",
			func(to give) { to(truth(a.cluster.Leader() != "")) }),
		ofAgent("foreshadow_cluster_leading_bool", "1 while this agent leads.",
			figure(func(f cluster.Figures) float64 { return truth(f.Leading) })),
		ofAgent("foreshadow_cluster_term", "Term of the leader, which rises with each election.",
			figure(func(f cluster.Figures) float64 { return float64(f.Term) })),
		ofAgent("foreshadow_cluster_leader_silence_seconds", "Time since this agent has heard of the leader; 0 on the leader.",
			figure(func(f cluster.Figures) float64 { return f.Silence.Seconds() })),
		ofAgent("foreshadow_cluster_voting_agents", "Agents that vote.",
			figure(func(f cluster.Figures) float64 { return float64(f.Agents) })),
		ofAgent("foreshadow_cluster_open_requests", "Requests that wait for approvals or for their agent.",
			figure(func(f cluster.Figures) float64 { return float64(f.Open) })),
		ofAgent("foreshadow_cluster_oldest_request_timestamp_seconds", "When the oldest request was made that "+
			"still waits.",
			func(to give) { to.at(a.cluster.Figures().Oldest) }),
		ofAgent("foreshadow_cluster_archived_requests", "Decided requests in the archive.",
			figure(func(f cluster.Figures) float64 { return float64(f.Archived) })),
		ofAgent("foreshadow_cluster_archive_whole_bool", "1 while this agent has the whole archive.",
			figure(func(f cluster.Figures) float64 { return truth(f.ArchiveWhole) })),
		ofAgent("foreshadow_cluster_disk_full_bool", "1 while this agent can decide nothing, because its disk is full.",
			figure(func(f cluster.Figures) float64 { return truth(f.DiskFull) })),
		ofAgent("foreshadow_cluster_certificate_left_seconds", "Time until the first of the agent's certificates ends.",
			func(to give) { to(a.certificateLeft()) }),
		ofAgent("foreshadow_cluster_certificate_expiry_timestamp_seconds", "When each of the agent's certificates ends.",
			a.certificateEnds, "certificate"),
		ofAgent("foreshadow_cluster_webhook_failures_total", "Changes of requests that the webhook was not told of.",
			func(to give) { to(float64(a.undelivered.Load())) }),
		ofAgent("foreshadow_audit_behind_entries", "Entries of the audit trail that a receiver lacks, of the one furthest "+
			"behind.", func(to give) { to(float64(a.audit.Behind())) }),
	}
}

// certificateEnds gives when certificates end: those for clients, for other agents, and of the agents' authority.
func (a *Agent) certificateEnds(to give) {
	for i, file := range CertificateFiles(a.settings) {
		if end, err := raftnode.CertificateEnd(file); err == nil {
			to.at(end, []string{"clients", "agents", "authority"}[i])
		}
	}
}

// clientMetrics are those of clients' connections.
func (a *Agent) clientMetrics() []metric {
	return []metric{
		ofAgent("foreshadow_pgwire_connections", "Clients connected.",
			func(to give) { to(float64(a.wire.Connections())) }),
		ofAgent("foreshadow_pgwire_max_connections", "The most clients that may be connected.", func(to give) { to(maxClients) }),
	}
}

// statements measures those of clients.
type statements struct {
	duration prometheus.Histogram
	errors   *prometheus.CounterVec
}

// errorClasses are the classes of SQLSTATE that the agent's errors have; any other is counted as other.
var errorClasses = map[string]bool{"08": true, "0A": true, "22": true, "25": true, "26": true, "28": true, "34": true,
	"3D": true, "42": true, "53": true, "54": true, "55": true, "57": true, "58": true, "72": true, "XX": true, "other": true}

func newStatements() statements {
	s := statements{
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "foreshadow_pgwire_statement_duration_seconds",
			Help:    "How long clients' statements took, until the last row was sent.",
			Buckets: []float64{.001, .005, .02, .1, .5, 2, 10, 60, 300}}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "foreshadow_pgwire_statement_errors_total",
			Help: "Statements of clients that failed, by the class of the SQLSTATE."}, []string{"class"}),
	}
	for class := range errorClasses {
		s.errors.WithLabelValues(class) // a rate needs the zero before the first one
	}
	return s
}

func (s statements) ran(took time.Duration, code string) {
	s.duration.Observe(took.Seconds())
	if code == sqlerr.Success {
		return
	}
	class := code[:min(2, len(code))]
	if !errorClasses[class] {
		class = "other"
	}
	s.errors.WithLabelValues(class).Inc()
}
