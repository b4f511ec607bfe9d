package frontend

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/governance"
	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/notice"
	"foreshadow/agent/governance/policy"
	"foreshadow/agent/governance/snapshots"
	"foreshadow/cluster/state"
	"foreshadow/sql/engine"
)

func (v Views) requests(ctx context.Context, login engine.Login) (rows [][]any, err error) {
	told, err := login.Redact(ctx, v.o.Cluster.Local.Requests()...)
	summarize := governance.SummaryWithCopies(v.o.Masker)
	for _, r := range told {
		described := governance.Summary(r)
		if r.Phase == state.Pending { // reading rows for every past request would be slow
			described = summarize(ctx, login, r)
		}
		rows = append(rows, []any{int64(r.ID), string(r.Phase), r.Title(), r.Target.String(), nullIfZero(r.Statement), r.Proposer,
			r.ProposedAt.Time(), r.ExpiresAt.Time(), r.Hash, nullIfZero(r.Plan), nullIfZero(v.o.Cluster.Local.Missing(r.ID)),
			nullIfZero(int64(r.Fence)), nullIfZero(r.Message), nullIfZero(described.String())})
	}
	return rows, err
}

// audit hides the details of requests whose messages the requests view hides, since the text is the same.
func (v Views) audit(ctx context.Context, login engine.Login) (rows [][]any, err error) {
	member, entries := login.Account != "", v.o.Cluster.Local.Audit()
	requests := v.o.Cluster.Local.Requests()
	for i, e := range entries {
		byID := func(r state.Request, id uint64) int { return cmp.Compare(r.ID, id) }
		if at, found := slices.BinarySearchFunc(requests, e.Request, byID); found {
			entries[i].Detail = requests[at].InterpretDetail(e)
		}
	}

	shown := map[uint64]bool{0: true}
	if !member {
		told, err := login.Redact(ctx, requests...)
		if err != nil {
			return nil, err
		}
		for _, r := range told {
			shown[r.ID] = r.Statement != ""
		}
	}
	for _, e := range entries {
		rows = append(rows, auditLine(e, visibility{member, member || shown[e.Request]}))
	}
	return rows, nil
}

// auditLine hides from non-members why a policy was paused, because the entry does not name the database. Authorized
// logins find the reason in foreshadow.policies.
func auditLine(e state.AuditEntry, may visibility) []any {
	switch {
	case !may.database:
		e.Detail = ""
	case !may.member && e.Action == "PAUSE POLICY":
		e.Detail, _, _ = strings.Cut(e.Detail, ": ")
	}
	return []any{int64(e.Seq), e.At.Time(), e.Actor, e.Action, nullIfZero(int64(e.Request)), nullIfZero(e.Detail), e.Prev, e.Hash}
}

func (v Views) clusterMembers(ctx context.Context, _ engine.Login) (rows [][]any, err error) {
	members, err := v.o.Cluster.ClusterMembers(ctx)
	for _, m := range members {
		var applied, version any
		if m.Reached {
			applied, version = int64(m.AppliedIndex), int64(m.Version)
		}
		rows = append(rows, []any{m.ID, m.Addr, m.Voter, m.Leader, m.Self, applied, m.Standing, version})
	}
	return rows, err
}

// keyLine returns a row of foreshadow.keys.
func (v Views) keyLine(k state.Key) []any {
	m, _ := v.o.Cluster.Local.Member(k.Login) // zero for a former member
	return []any{nullIfZero(m.Account), k.Login, k.Person, k.Fingerprint(), k.Public, int64(k.Request), k.Dropped != 0}
}

// testGrants is the view foreshadow.test_grants.
func (v Views) testGrants(d *database.Database) (rows [][]any) {
	for _, g := range v.o.Cluster.Local.TestGrants() {
		if g.Source == d.Name {
			rows = append(rows, []any{g.Instance, g.Login, g.Role, int64(g.Request)})
		}
	}
	return rows
}

// snapshotLine returns a row of foreshadow.snapshots.
func snapshotLine(r state.Request) []any {
	plan, at, err := snapshots.PlanOf(r)
	if err != nil {
		plan = evidence.Plan{}
	}
	committed, _ := time.Parse(time.RFC3339Nano, plan.Source.CommitTime) // zero if unknown
	return []any{r.Target.Name, r.Target.Agent, r.Target.Source, int64(at), timeOrNull(committed), int64(len(plan.Tables)),
		int64(r.ID), r.ChangedAt.Time(), strings.TrimPrefix(r.Message, "digest ")}
}

func policyLine(s policy.Status, may visibility) []any {
	if !may.database {
		s.Condition, s.Action, s.Value, s.Message = "", "", "", ""
	}
	if !may.member && s.State == policy.Failed {
		s.Message = ""
	}
	if !may.member && engine.HasScript(s.Action) {
		s.Action = ""
	}
	return []any{s.Name, s.Source, s.Agent, s.State, nullIfZero(s.Condition), nullIfZero(s.Schedule), nullIfZero(s.TimeZone), nullIfZero(s.Action),
		nullIfZero(s.Value), timeOrNull(s.Early), timeOrNull(s.Median), int64(s.Holds), timeOrNull(s.CheckedAt), timeOrNull(s.NextAt), s.Runs,
		timeOrNull(s.EndsAt), int64(s.Request), nullIfZero(s.Message)}
}

func runLine(r policy.Run, may visibility) []any {
	if !may.database || !may.member && engine.HasScript(r.Statement) {
		r.Statement = ""
	}
	if !may.member {
		r.Detail = ""
	}
	return []any{r.ID, r.Policy, r.At, r.Cause, r.Outcome, nullIfZero(int64(r.Request)), timeOrNull(r.EndedAt), nullIfZero(r.Statement),
		nullIfZero(r.Detail)}
}

// noticeLine returns a row of foreshadow.notices. Policy notices that earlier versions stored without a database are
// treated as belonging to an inaccessible one.
func noticeLine(d notice.Delivery, may visibility) []any {
	if !may.member {
		d.Error = ""
		if !may.database || d.Source == "" && d.Topic == "policy" || d.Topic == "finding" {
			d.Subject, d.Statement = "", ""
		}
		if d.Topic == "finding" { // it may be about a table that the login may not read
			d.Object = ""
		}
		if engine.HasScript(d.Statement) {
			d.Statement = ""
		}
	}
	return []any{int64(d.ID), d.At, d.Topic, nullIfZero(d.Object), nullIfZero(d.Subject), nullIfZero(d.Statement), d.Receiver, string(d.State),
		int64(d.Tries), nullIfZero(d.Error)}
}
