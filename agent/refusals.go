package agent

import (
	"context"
	"net"
	"time"

	"foreshadow/agent/governance/audit"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

func (a *Agent) openAudit() (err error) {
	s := a.settings.Audit
	a.audit, err = audit.Open(audit.Options{Dir: a.dir("audit"), Agent: a.settings.Cluster.ID, Decisions: a.cluster,
		File: s.File, Syslog: s.Syslog, Webhook: s.Webhook, Log: a.log})
	return err
}

// Refused records a failed authentication.
func (d Authenticator) Refused(user, remote string) {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		remote = host
	}
	login, _ := d.logins.Login(context.Background(), user) // unknown logins get no name
	d.audit.Add(time.Now(), audit.Refusal{Actor: login.Name, Action: audit.SignIn, Detail: "from " + remote})
}

// AuditedGovernance implements engine.Governance and records refused decisions in the audit trail.
type AuditedGovernance struct {
	Logins
	audit *audit.Trail
}

func (d AuditedGovernance) note(by, action string, request uint64, err error) error {
	if err != nil && !retryable(err) {
		d.audit.Add(time.Now(), audit.Refusal{Actor: by, Action: action, Request: request,
			Detail: "SQLSTATE " + sqlerr.Code(err)}) // the message could contain user input
	}
	return err
}

// Propose submits a proposal.
func (d AuditedGovernance) Propose(ctx context.Context, p state.Propose) (state.Request, error) {
	r, err := d.Logins.Propose(ctx, p)
	return r, d.note(p.By, "PROPOSE", 0, err)
}

// Approve approves a request.
func (d AuditedGovernance) Approve(ctx context.Context, by string, id uint64, hash string) (state.Request, error) {
	r, err := d.Logins.Approve(ctx, by, id, hash)
	return r, d.note(by, "APPROVE", id, err)
}

// ApproveSigned approves with a signature.
func (d AuditedGovernance) ApproveSigned(
	ctx context.Context, by string, id uint64, hash, signature string,
) (state.Request, error) {
	r, err := d.Logins.ApproveSigned(ctx, by, id, hash, signature)
	return r, d.note(by, "APPROVE", id, err)
}

// PausePolicy pauses a policy.
func (d AuditedGovernance) PausePolicy(ctx context.Context, by, name, reason string) error {
	return d.note(by, "PAUSE POLICY", 0, d.Logins.PausePolicy(ctx, by, name, reason))
}

// Reject rejects a request.
func (d AuditedGovernance) Reject(ctx context.Context, by string, id uint64, reason string) (state.Request, error) {
	r, err := d.Logins.Reject(ctx, by, id, reason)
	return r, d.note(by, "REJECT", id, err)
}

// Revoke revokes an approval.
func (d AuditedGovernance) Revoke(ctx context.Context, by string, id uint64) (state.Request, error) {
	r, err := d.Logins.Revoke(ctx, by, id)
	return r, d.note(by, "REVOKE", id, err)
}

// Withdraw withdraws the caller's own request.
func (d AuditedGovernance) Withdraw(ctx context.Context, by string, id uint64) (state.Request, error) {
	r, err := d.Logins.Withdraw(ctx, by, id)
	return r, d.note(by, "WITHDRAW", id, err)
}

// Freeze stops all decisions.
func (d AuditedGovernance) Freeze(ctx context.Context, by, reason string) error {
	return d.note(by, "FREEZE", 0, d.Logins.Freeze(ctx, by, reason))
}

// Deactivate forbids new instances.
func (d AuditedGovernance) Deactivate(ctx context.Context, by, source string) error {
	return d.note(by, "DEACTIVATE", 0, d.Logins.Deactivate(ctx, by, source))
}
