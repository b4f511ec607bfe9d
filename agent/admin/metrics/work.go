package metrics

import (
	"math"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/governance/login"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/orchestrator"
	"foreshadow/cluster"
	"foreshadow/cluster/raftnode"
	"foreshadow/forecast"
)

var (
	instanceStates = []string{orchestrator.Planned, orchestrator.Building, orchestrator.Ready, orchestrator.Failed,
		orchestrator.Dropping}
	policyStates = []string{policy.Watching, policy.Warned, policy.Fired, policy.Waiting, policy.Paused, policy.NoData,
		policy.Failed, policy.Ended}
	runOutcomes = []string{policy.Running, policy.Done, policy.Requested, policy.Skipped, policy.Failed}
)

// forecastMetrics cover forecasts, instances, policies, notices and successors.
func (o Options) forecastMetrics() []metric {
	return []metric{
		databaseMetric("foreshadow_predict_last_run_timestamp_seconds", "When the current forecasts were computed.",
			func(d *database.Database, to emitFunc) { at, _ := d.Predictor.Last(); to.at(at) }),
		databaseMetric("foreshadow_predict_failing_bool", "1 while the forecasts cannot be refreshed.",
			func(d *database.Database, to emitFunc) { to(boolValue(d.Predictor.Failed())) }),
		databaseMetric("foreshadow_predict_limit_timestamp_seconds", "When the first limit of each kind is reached: the early "+
			"date (10th percentile) and the median. Absent if no limit is forecast.",
			func(d *database.Database, to emitFunc) { _, limits := d.Predictor.Last(); firstLimits(limits, to) }, "kind", "date"),
		agentMetric("foreshadow_orchestrator_instances", "Predictive instances by state.",
			func(to emitFunc) { to.counts(o.instanceStates(), instanceStates) }, "state"),
		agentMetric("foreshadow_orchestrator_ready_instances", "Predictive instances that accept connections.",
			func(to emitFunc) { to(float64(o.instanceStates()[orchestrator.Ready])) }),
		agentMetric("foreshadow_policy_policies", "Policies of this agent by state.",
			func(to emitFunc) { to.counts(o.policyStates(), policyStates) }, "state"),
		agentMetric("foreshadow_policy_unjudged_policies", "Policies that cannot be evaluated because of missing data or an error.",
			func(to emitFunc) { s := o.policyStates(); to(float64(s[policy.NoData] + s[policy.Failed])) }),
		agentMetric("foreshadow_policy_runs", "Runs of policies in the last 400 days, by outcome.", func(to emitFunc) {
			found := map[string]int{}
			for _, r := range o.Policies.Runs() {
				found[r.Outcome]++
			}
			to.counts(found, runOutcomes)
		}, "outcome"),
		agentMetric("foreshadow_notice_dead_deliveries", "Notices that could not be delivered within a day.",
			func(to emitFunc) { to(float64(o.Notices.Dead())) }),
		agentMetric("foreshadow_notice_waiting_deliveries", "Notices whose delivery is being retried.", func(to emitFunc) {
			n := 0
			for _, d := range o.Notices.List() {
				if d.State == notice.Waiting {
					n++
				}
			}
			to(float64(n))
		}),
		agentMetric("foreshadow_successor_ready_bool", "1 while a successor of the primary is ready to take over.",
			func(to emitFunc) { to(boolValue(o.Successors.AnyReady())) }),
	}
}

// firstLimits emits the earliest dates for each kind of limit. not_null limits need no alert and are skipped.
func firstLimits(limits []forecast.Limit, to emitFunc) {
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

func (o Options) instanceStates() map[string]int {
	states := map[string]int{}
	for _, i := range o.Instances.List() {
		states[i.State]++
	}
	return states
}

func (o Options) policyStates() map[string]int {
	states := map[string]int{}
	for _, s := range o.Policies.Status() {
		states[s.State]++
	}
	return states
}

func (o Options) clusterMetrics() []metric {
	figure := func(value func(cluster.Metrics) float64) func(emitFunc) {
		return func(to emitFunc) { to(value(o.Cluster.Metrics())) }
	}
	return []metric{
		agentMetric("foreshadow_cluster_leader_known_bool", "1 while the cluster has a known leader.",
			func(to emitFunc) { to(boolValue(o.Cluster.Leader() != "")) }),
		agentMetric("foreshadow_cluster_leading_bool", "1 while this agent is the leader.",
			figure(func(f cluster.Metrics) float64 { return boolValue(f.Leading) })),
		agentMetric("foreshadow_cluster_term", "Raft term, which increases with each election.",
			figure(func(f cluster.Metrics) float64 { return float64(f.Term) })),
		agentMetric("foreshadow_cluster_leader_silence_seconds", "Time since the last contact with the leader; 0 on the leader.",
			figure(func(f cluster.Metrics) float64 { return f.Silence.Seconds() })),
		agentMetric("foreshadow_cluster_voting_agents", "Agents that vote.",
			figure(func(f cluster.Metrics) float64 { return float64(f.Agents) })),
		agentMetric("foreshadow_cluster_open_requests", "Requests that wait for approvals or for their agent.",
			figure(func(f cluster.Metrics) float64 { return float64(f.Open) })),
		agentMetric("foreshadow_cluster_oldest_request_timestamp_seconds", "When the oldest request that is still open "+
			"was proposed.",
			func(to emitFunc) { to.at(o.Cluster.Metrics().Oldest) }),
		agentMetric("foreshadow_cluster_archived_requests", "Decided requests in the archive.",
			figure(func(f cluster.Metrics) float64 { return float64(f.Archived) })),
		agentMetric("foreshadow_cluster_archive_whole_bool", "1 while this agent has the whole archive.",
			figure(func(f cluster.Metrics) float64 { return boolValue(f.ArchiveWhole) })),
		agentMetric("foreshadow_cluster_disk_full_bool", "1 while this agent cannot record decisions because its disk is full.",
			figure(func(f cluster.Metrics) float64 { return boolValue(f.DiskFull) })),
		agentMetric("foreshadow_cluster_certificate_left_seconds", "Time until the first of the agent's certificates expires.",
			func(to emitFunc) { to(o.certificateSecondsLeft()) }),
		agentMetric("foreshadow_cluster_certificate_expiry_timestamp_seconds", "When each of the agent's certificates expires.",
			o.certificateExpiry, "certificate"),
		agentMetric("foreshadow_cluster_webhook_failures_total", "Request changes that could not be delivered to the webhook.",
			func(to emitFunc) { to(float64(o.WebhookFailures())) }),
		agentMetric("foreshadow_audit_behind_entries", "Audit trail entries not yet sent to the receiver that is furthest "+
			"behind.", func(to emitFunc) { to(float64(o.Audit.Behind())) }),
	}
}

// certificateExpiry emits the expiry times of the server, cluster and CA certificates.
func (o Options) certificateExpiry(to emitFunc) {
	for i, file := range login.CertificateFiles(o.Settings) {
		if end, err := raftnode.CertificateExpiry(file); err == nil {
			to.at(end, []string{"clients", "agents", "authority"}[i])
		}
	}
}

func (o Options) clientMetrics() []metric {
	return []metric{
		agentMetric("foreshadow_pgwire_connections", "Clients connected.",
			func(to emitFunc) { to(float64(o.Wire.Connections())) }),
		agentMetric("foreshadow_pgwire_max_connections", "Maximum number of client connections.", func(to emitFunc) { to(float64(o.MaxClients)) }),
	}
}

// certificateSecondsLeft returns the seconds until the first certificate expires, or 0 if one is expired or unreadable.
func (o Options) certificateSecondsLeft() float64 {
	left := math.Inf(1)
	for _, file := range login.CertificateFiles(o.Settings) {
		end, err := raftnode.CertificateExpiry(file)
		if err != nil {
			return 0
		}
		left = min(left, max(0, time.Until(end).Seconds()))
	}
	return left
}
