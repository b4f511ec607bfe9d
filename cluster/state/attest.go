package state

import (
	"encoding/hex"
	"strings"
)

// Attest records in the audit log the manifest of an export that an agent is about to sign.
type Attest struct {
	Agent    string `json:"agent"`
	By       string `json:"by"`                // the exporting login
	Request  uint64 `json:"request,omitempty"` // the snapshot's request; 0 for an audit export
	Manifest string `json:"manifest"`          // SHA-256 in lower-case hex
	Key      string `json:"key"`               // public key that verifies the export
}

// Audit log actions of exports.
const (
	ExportSnapshot = "EXPORT SNAPSHOT"
	ExportAudit    = "EXPORT AUDIT"
)

// Caller returns the only agent that may send the command.
func (c *Attest) Caller() string { return c.Agent }

// Detail returns the text of the audit entry, which contains no user-chosen names.
func (c *Attest) Detail() string { return "manifest " + c.Manifest + " key " + c.Key }

func (c *Attest) apply(x *step) (uint64, *Refusal) {
	if _, refusal := x.decider(c.By, "export evidence"); refusal != nil {
		return 0, refusal
	}
	const longest = 1000
	if b, err := hex.DecodeString(c.Manifest); err != nil || len(b) != 32 || len(c.Key) > longest ||
		strings.ContainsAny(c.Key, " \n") {
		return 0, refuse(codeInvalid, "what is to be attested is not the hash of a manifest and a key")
	}
	action := ExportAudit
	if c.Request != 0 {
		r, refusal := x.request(c.Request)
		if refusal != nil {
			return 0, refusal
		}
		if t := x.d.transferred(r).Target; t.Agent != c.Agent || x.d.snapshot(t) != r {
			return 0, refuse(codeUndefined, "request %d made no snapshot that agent %q holds", r.ID, c.Agent)
		}
		action = ExportSnapshot
	}
	x.audit(c.By, action, c.Request, c.Detail())
	return c.Request, nil
}

// Intact reports whether an entry matches its hash. VerifyChain checks a whole log.
func (e *AuditEntry) Intact() bool { return e.Hash == e.sum() }
