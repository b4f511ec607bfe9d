package state

import "fmt"

// AuditEntry is one link of the audit chain. Hash covers all other fields, including the previous hash.
type AuditEntry struct {
	Seq     uint64 `json:"seq"`
	Index   uint64 `json:"index"`
	At      Millis `json:"at"`
	Actor   string `json:"actor"`
	Action  string `json:"action"`
	Request uint64 `json:"request,omitempty"`
	Detail  string `json:"detail,omitempty"`
	Prev    string `json:"prev"`
	Hash    string `json:"hash"`
}

// AuditReport is the result of VERIFY AUDIT, which recomputes one agent's chain and compares it with the others.
type AuditReport struct {
	Entries uint64
	Head    string // hash of the last entry
	OK      bool   // no problem was found; Silent agents were not checked
	Message string // the problem, or a summary
	Agree   []string
	Differ  []string
	Silent  []string // agents that did not answer
}

func (e *AuditEntry) sum() string {
	var c canon
	c.text("foreshadow/audit/v1")
	c.number(e.Seq, e.Index, uint64(e.At))
	c.text(e.Actor, e.Action)
	c.number(e.Request)
	c.text(e.Detail, e.Prev)
	return c.sum()
}

func (x *step) audit(actor, action string, request uint64, detail string) {
	e := AuditEntry{Seq: x.d.entries() + 1, Index: x.index, At: x.d.Clock, Actor: actor, Action: action,
		Request: request, Detail: detail, Prev: x.d.auditHead()}
	e.Hash = e.sum()
	x.d.Audit = append(x.d.Audit, e)
}

func (d *data) entries() uint64 { return d.archived().Entries + uint64(len(d.Audit)) }

// auditHead returns the hash of the last entry.
func (d *data) auditHead() string {
	if n := len(d.Audit); n > 0 {
		return d.Audit[n-1].Hash
	}
	return d.archived().Audited
}

// VerifyChain checks the numbering, hashes and links of an audit log that starts at entry 1. It returns the number of
// the first bad entry and the reason, or 0 and nil.
func VerifyChain(entries []AuditEntry) (uint64, error) { return verifyAfter(0, "", entries) }

// verifyAfter is VerifyChain for the entries that follow entry seq, whose hash is prev.
func verifyAfter(seq uint64, prev string, entries []AuditEntry) (uint64, error) {
	for i := range entries {
		e := &entries[i]
		seq++
		switch {
		case e.Seq != seq:
			return seq, fmt.Errorf("entry %d is missing", seq)
		case e.Prev != prev:
			return e.Seq, fmt.Errorf("entry %d does not continue entry %d", e.Seq, e.Seq-1)
		case e.Hash != e.sum():
			return e.Seq, fmt.Errorf("entry %d was altered", e.Seq)
		}
		prev = e.Hash
	}
	return 0, nil
}

// Entries is the number of the last entry.
func (s *State) Entries() uint64 { return s.d.entries() }

// EntryHash returns the hash of an unarchived entry or of the last archived one.
func (s *State) EntryHash(seq uint64) (hash string, known bool) {
	old := s.d.archived()
	switch {
	case seq == old.Entries && seq > 0:
		return old.Audited, true
	case seq <= old.Entries || seq > old.Entries+uint64(len(s.d.Audit)):
		return "", false
	}
	return s.d.Audit[seq-old.Entries-1].Hash, true
}
