package agent

import (
	"context"
	"strings"

	"foreshadow/agent/governance"
	"foreshadow/agent/governance/audit"
	"foreshadow/agent/governance/login"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/agent/orchestrator/masking/rules"
	"foreshadow/cluster"
	"foreshadow/cluster/raftnode"
	"foreshadow/cluster/state"
	"foreshadow/sql/engine"
)

func (a *Agent) openNotices() (err error) {
	n := a.settings.Notices
	a.notices, err = notice.New(notice.Options{Dir: a.dir("notices"), Agent: a.settings.Cluster.ID, Webhook: n.Webhook,
		SecretFile: n.SecretFile, Command: n.Command, Mail: n.Mail, Log: a.log})
	return err
}

func (a *Agent) openSnapshots() (err error) {
	a.snapshots, err = snapshots.New(snapshots.Options{Dir: a.dir("evidence"), Exports: a.dir("exports"),
		Agent: a.settings.Cluster.ID, Sparing: a.instances.WithDiskGuard, Log: a.log,
		Refusals: func(after uint64) []audit.Refusal { return a.audit.List(after) }, // opened later
		Source:   governance.SnapshotSource(a.databases, a.mirror)})
	return err
}

func (a *Agent) openCluster() (err error) {
	c := a.settings.Cluster
	o := cluster.Options{ID: c.ID, Dir: a.dir("cluster"), Log: a.log,
		Executor: governance.NewExecutor(governance.ExecutorOptions{Databases: a.databases, Instances: a.instances,
			Successors: a.successors, Rehearsals: a.rehearser, Snapshots: a.snapshots})}
	for _, p := range c.Peers {
		id, addr, _ := strings.Cut(p, "=")
		o.Peers = append(o.Peers, raftnode.Peer{ID: id, Addr: addr})
	}
	if len(o.Peers) > 0 {
		o.Listen = c.Listen
		o.TLS = &raftnode.TLS{Cluster: c.Name, CertFile: c.CertFile, KeyFile: c.KeyFile, CAFile: c.CAFile}
	}
	if a.cluster, err = cluster.New(o); err != nil {
		return err
	}
	a.closers = append(a.closers, a.cluster.Close)
	a.masker = rules.New(rules.Options{Settings: a.settings, Governance: a.cluster.Local, Databases: a.databases, Log: a.log})
	a.webhook = governance.NewWebhook(c.Webhook, a.cluster, a.log)
	return nil
}

func (a *Agent) openAudit() (err error) {
	s := a.settings.Audit
	a.audit, err = audit.Open(audit.Options{Dir: a.dir("audit"), Agent: a.settings.Cluster.ID, Decisions: a.cluster.Local,
		File: s.File, Syslog: s.Syslog, Webhook: s.Webhook, Log: a.log})
	return err
}

func (a *Agent) openLogins() (err error) {
	s := a.settings.Server
	a.logins, err = login.Open(login.Options{Cluster: a.cluster, Audit: a.audit, Dir: s.DataDir, UsersFile: s.UsersFile,
		Users: a.options.Users, HasRole: a.mirror.HasRole, Log: a.log})
	return err
}

// openPolicies creates the policy runner. Policies run through the engine, so a run has only the privileges of a login.
func (a *Agent) openPolicies() (err error) {
	a.runtime = governance.NewPolicyRuntime(governance.PolicyRuntimeOptions{Cluster: a.cluster, Databases: a.databases,
		Instances: a.instances, Logins: a.logins, Engine: func() *engine.Engine { return a.engine },
		ForecastInterval: a.settings.Forecast.Interval})
	a.policies, err = policy.New(policy.Options{Dir: a.dir("policies"), Agent: a.settings.Cluster.ID,
		Policies: a.cluster.Local.Policies, Look: a.options.Look, Hold: a.options.Look,
		Evaluate: a.runtime.Evaluate, Act: a.runtime.Act,
		Approve: a.cluster.ApproveByPolicy, Request: a.cluster.Local.Request,
		Requests: func(ctx context.Context) ([]state.Request, error) {
			_, err := a.cluster.Bootstrapped(ctx) // catches up with earlier decisions
			return a.cluster.Local.Recent(), err
		},
		Instances: a.cluster.Local.Instances, Frozen: a.cluster.Local.Frozen, Cluster: a.cluster.Local.ClusterID, Log: a.log,
		Tell: func(n notice.Notice) {
			if p, ok := a.cluster.Local.Policy(n.Object); ok {
				n.Source = p.Request.Target.Source
			}
			a.notices.Send(n)
		}})
	return err
}

// runPolicies waits until statements can run, because missed runs are started immediately.
func (a *Agent) runPolicies(ctx context.Context) error {
	select {
	case <-a.ready:
		return a.policies.Run(ctx)
	case <-ctx.Done():
		return nil
	}
}
