package cluster

import (
	"context"
	"slices"

	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
)

// Snapshots returns the requests that created the retained snapshots of all agents.
func (v Views) Snapshots() []state.Request { return readState(v.fsm, (*state.State).Snapshots) }

// All returns all requests in ID order and the complete audit log, including the archive.
func (v Views) All(ctx context.Context) (requests []state.Request, log []state.AuditEntry, err error) {
	s := readState(v.fsm, (*state.State).Copy)
	var pages []*state.Page
	if err := v.fsm.pages.Read(ctx, s.Archived(), func(p *state.Page) { pages = append(pages, p) }); err != nil {
		return nil, nil, sqlerr.New(sqlerr.ObjectNotInState, "the archive of decisions cannot be read: %s", err).
			WithHint("Try again later, or on another agent.")
	}
	slices.Reverse(pages)
	return requestsOf(pages, s.Requests()), append(entriesOf(pages), s.Audit(0)...), nil
}

// AuditEntries is the number of the last audit entry.
func (v Views) AuditEntries() uint64 { return readState(v.fsm, (*state.State).Entries) }

// AuditAfter returns the next batch of audit entries after seq.
func (v Views) AuditAfter(seq uint64) (next []state.AuditEntry, err error) {
	archived := false
	v.fsm.read(func(s *state.State) {
		archived = seq < s.Archived().Entries
		if !archived {
			next = s.Audit(seq)
		}
	})
	if archived {
		return v.fsm.pages.Entries(seq + 1)
	}
	return next, nil
}

// Attest records an export's manifest in the audit log and returns the log up to and including that entry. Pass an
// earlier result of All as log, so that the archive is not read again.
func (n *Node) Attest(ctx context.Context, c state.Attest, log []state.AuditEntry) ([]state.AuditEntry, error) {
	c.Agent = n.id
	if _, err := n.link.submit(ctx, &c); err != nil {
		return nil, err
	}
	for {
		next, err := n.Local.AuditAfter(uint64(len(log)))
		if err != nil {
			return nil, err
		}
		if len(next) == 0 {
			return nil, sqlerr.New(sqlerr.Internal, "the audit log has no entry of the export")
		}
		for _, e := range next {
			log = append(log, e)
			if e.Actor == c.By && e.Request == c.Request && e.Detail == c.Detail() {
				return log, nil
			}
		}
	}
}
