package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

const auditTimeout = 10 * time.Second

// VerifyAudit recomputes the audit chain and all request hashes, including the archive, and compares the chain with
// each other agent's hash at the same entry. The other agents do not verify their archives.
func (n *Node) VerifyAudit(ctx context.Context) (state.AuditReport, error) {
	if err := n.link.barrier(ctx); err != nil {
		return state.AuditReport{}, err
	}
	s := readState(n.fsm, (*state.State).Copy)
	v := s.Verify()
	answers := n.link.askEach(ctx, n.link.others(), rpcRequest{Ask: askAudit, Seq: v.Entries}, auditTimeout)
	if v.Err == nil {
		v.Err = n.fsm.pages.Verify(ctx, s.Archived())
	}
	if err := ctx.Err(); err != nil {
		return state.AuditReport{}, sqlerr.From(err)
	}

	r := state.AuditReport{Entries: v.Entries, Head: v.Head, OK: v.Err == nil}
	for _, p := range n.link.raft.Members() {
		a, ok := answers[p.ID]
		switch {
		case p.ID == n.id:
		case !ok:
			r.Silent = append(r.Silent, p.ID)
		case n.sameHistory(s, a):
			r.Agree = append(r.Agree, p.ID)
		default:
			r.Differ = append(r.Differ, p.ID)
		}
	}

	slices.Sort(r.Differ)
	slices.Sort(r.Silent)
	switch {
	case v.Err != nil:
		r.Message = v.Err.Error()
	case len(r.Differ) > 0:
		r.OK = false
		r.Message = fmt.Sprintf("the audit log of %s differs from this agent's", strings.Join(r.Differ, ", "))
	case len(r.Silent) > 0:
		r.Message = fmt.Sprintf("the chain is whole here; not compared with %s, which did not answer; %d other agents agree",
			strings.Join(r.Silent, ", "), len(r.Agree))
	default:
		r.Message = fmt.Sprintf("the chain is whole; %d other agents agree, 0 differ, 0 did not answer", len(r.Agree))
	}
	return r, nil
}

// sameHistory reports whether another agent's audit hash matches the local entry with the same number.
func (n *Node) sameHistory(s *state.State, a rpcReply) bool {
	if a.Seq == 0 {
		return a.Hash == ""
	}
	hash, _ := n.fsm.entryHash(s, a.Seq)
	return hash == a.Hash && hash != ""
}

// entryHash returns the hash of an audit entry from s or from the archive.
func (r *replica) entryHash(s *state.State, seq uint64) (string, error) {
	if hash, known := s.EntryHash(seq); known {
		return hash, nil
	}
	return r.pages.EntryHash(seq)
}

// auditAt returns the hash of audit entry seq, or of the last entry if the log is shorter. It first verifies the
// entries that are not archived.
func (l *link) auditAt(seq uint64) rpcReply {
	s := readState(l.fsm, (*state.State).Copy)
	v := s.Verify()
	if v.Err != nil {
		return rpcReply{Seq: max(1, v.BrokenAt), Hash: "broken"}
	}
	seq = min(seq, v.Entries)
	if seq == 0 {
		return rpcReply{}
	}
	hash, err := l.fsm.entryHash(s, seq)
	if err != nil {
		return rpcReply{Problem: problemBad, Text: err.Error()}
	}
	return rpcReply{Seq: seq, Hash: hash}
}
