package login

import (
	"context"
	"net"
	"time"

	"foreshadow/agent/governance/audit"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/pgwire"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// Authenticator adds this host's client certificate rules and auditing to the engine.
type Authenticator struct {
	*engine.Engine
	logins Logins
}

// The wire protocol finds these optional interfaces by type assertion.
var (
	_ pgwire.Certifier           = Authenticator{}
	_ pgwire.AuthFailureObserver = Authenticator{}
)

// Authenticator returns the handler for the wire protocol.
func (l Logins) Authenticator(e *engine.Engine) Authenticator { return Authenticator{e, l} }

// Certificate returns the name that the users file requires in the client's certificate, and whether the certificate
// replaces the password. Members always need a password.
func (d Authenticator) Certificate(user string) (name string, alone bool) {
	u := d.logins.readers.line(user)
	_, member := d.logins.Decider(user)
	return u.Certificate, u.Verifier == "" && !member
}

// Reserved reports whether user may take a reserved connection slot. Members may, so that they can always freeze the
// cluster.
func (d Authenticator) Reserved(user string) bool {
	_, member := d.logins.Decider(user)
	return member
}

// Refused records a failed authentication.
func (d Authenticator) Refused(user, remote string) {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		remote = host
	}
	login, _ := d.logins.Login(context.Background(), user) // unknown logins get no name
	d.logins.audit.Add(time.Now(), audit.Refusal{Actor: login.Name, Action: audit.SignIn, Detail: "from " + remote})
}

// AuditedGovernance implements engine.Governance and records refused decisions in the audit trail.
type AuditedGovernance struct{ Logins }

func (d AuditedGovernance) note(by, action string, request uint64, err error) error {
	if err != nil && !cluster.Retryable(err) {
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
