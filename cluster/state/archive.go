package state

import (
	"fmt"
	"slices"
)

// Archive moves decided requests up to ID Requests, and audit entries up to number Entries, from the state into an
// archive page. The leader submits it when NextMaintenance returns it. It is idempotent.
type Archive struct {
	Requests uint64 `json:"requests"`
	Entries  uint64 `json:"entries"`
}

// apply archives the items in order, except for requests that are still needed (see archivable).
func (c *Archive) apply(x *step) (uint64, *Refusal) {
	from := x.d.archived()
	p := &Page{PageHead: PageHead{Cluster: x.d.Cluster, From: from}}
	over := x.d.archivable()
	var rest []*Request
	for _, r := range x.d.Requests {
		if r.ID <= c.Requests && over(r) && !x.changed[r.ID] {
			p.Requests = append(p.Requests, r)
			delete(x.d.Transfers, r.ID)
		} else {
			rest = append(rest, r)
		}
	}

	n := 0
	if c.Entries > from.Entries {
		n = min(int(c.Entries-from.Entries), len(x.d.Audit))
	}
	if n == 0 && len(p.Requests) == 0 {
		return 0, nil
	}

	p.Entries = x.d.Audit[:n:n]
	if len(p.Requests) > 0 {
		p.First, p.Last = p.Requests[0].ID, p.Requests[len(p.Requests)-1].ID
	}
	p.To = p.end()
	x.d.Archived, x.d.Requests, x.d.Audit = &p.To, rest, x.d.Audit[n:]
	if len(x.d.Audit) < 1<<16 { // free the archived entries, unless more are about to follow
		x.d.Audit = slices.Clone(x.d.Audit)
	}
	x.page = p
	return 0, nil
}

// archivable returns a predicate for requests that can be archived. These are finished, and define neither a retained
// snapshot, nor a policy that is in force or has approved a request that must stay.
func (d *data) archivable() func(*Request) bool {
	held := d.retainedSnapshots()
	done := func(r *Request) bool { return r.Phase.Final() && held[snapshotKey(d.transferred(r).Target)] != r }
	policies := map[uint64]bool{}
	for _, p := range d.Policies {
		policies[p.Request] = true
	}
	for _, r := range d.Requests {
		if !done(r) {
			policies[r.Policy] = true
		}
	}
	return func(r *Request) bool { return done(r) && !policies[r.ID] }
}

// Mark is a position in the archive: the counts before it, and the hashes of the last request and audit entry.
type Mark struct {
	Pages    uint64 `json:"pages"`
	Requests uint64 `json:"requests"`
	Decided  string `json:"decided"`
	Entries  uint64 `json:"entries"`
	Audited  string `json:"audited"`
}

// PageHead locates a page in the archive. First and Last are its lowest and highest request IDs.
type PageHead struct {
	Cluster string `json:"cluster"`
	From    Mark   `json:"from"`
	To      Mark   `json:"to"`
	First   uint64 `json:"first,omitempty"`
	Last    uint64 `json:"last,omitempty"`
}

// Page holds archived requests and audit entries. Two hash chains link its From and To marks, so a page from any source
// can be verified against its successor.
type Page struct {
	PageHead
	Requests []*Request
	Entries  []AuditEntry
}

// end computes the Mark after the page.
func (p *Page) end() Mark {
	m := p.From
	m.Pages++
	m.Requests += uint64(len(p.Requests))
	for _, r := range p.Requests {
		m.Decided = r.outcomeSum(m.Decided)
	}
	if n := len(p.Entries); n > 0 {
		m.Entries, m.Audited = p.Entries[n-1].Seq, p.Entries[n-1].Hash
	}
	return m
}

// Check recomputes the page's hashes and compares the result with the expected end mark.
func (p *Page) Check(to Mark) error {
	if bad, err := verifyAfter(p.From.Entries, p.From.Audited, p.Entries); err != nil {
		return fmt.Errorf("page %d of the archive: audit entry %d: %w", to.Pages, bad, err)
	}
	for _, r := range p.Requests {
		if HashOf(r, p.Cluster) != r.Hash {
			return fmt.Errorf("page %d of the archive: request %d does not match its hash", to.Pages, r.ID)
		}
	}
	if p.end() != to {
		return fmt.Errorf("page %d of the archive was altered", to.Pages)
	}
	return nil
}

// outcomeSum chains a decided request to the previous hash. Unlike the request's own hash, it also covers the approvals
// and the outcome.
func (r *Request) outcomeSum(prev string) string {
	var c canon
	c.text("foreshadow/outcome/v1", prev)
	c.number(r.ID)
	c.text(r.Hash, string(r.Phase))
	c.number(uint64(len(r.Approvals)))
	for _, a := range r.Approvals {
		c.text(a.Account, a.Login, a.Person, a.Hash)
		c.number(uint64(a.At), a.Index)
		if a.Revoked {
			c.text("revoked")
		}
		if a.Signature != "" { // the signed text is derived from the fields hashed here
			c.text("signed", a.Key, a.Signature)
		}
	}

	c.number(r.Fence, r.Changes, uint64(r.ChangedAt))
	c.text(r.Message)
	if r.Stopped != "" {
		c.text(r.Stopped)
	}
	if r.Code != "" {
		c.text("first password", r.Code)
	}
	if r.Policy != 0 {
		c.text("policy")
		c.number(r.Policy)
	}
	return c.sum()
}

// Approximate size limits for the state and for one page. Requests and audit entries are counted separately.
const (
	keptBytes = 512 << 10
	pageBytes = 512 << 10
)

// NextMaintenance returns the next maintenance command that the leader should submit, or nil.
func (s *State) NextMaintenance() Command {
	switch {
	case s.d.Cluster == "":
		return nil
	case !s.d.Limited:
		return &LimitLogins{}
	}
	if c := s.excess(); c != (Archive{}) {
		return &c
	}
	return nil
}

// excess returns the command that archives the oldest page, or the zero value if the state is small enough.
func (s *State) excess() (c Archive) {
	over := s.d.archivable()
	decided := slices.DeleteFunc(slices.Clone(s.d.Requests), func(r *Request) bool { return !over(r) })
	if n := excess(decided, (*Request).size); n > 0 {
		c.Requests = decided[n-1].ID
	}
	if n := excess(s.d.Audit, func(e AuditEntry) int { return 350 + len(e.Detail) }); n > 0 {
		c.Entries = s.d.Audit[n-1].Seq
	}
	return c
}

// excess returns how many leading items to archive as one page, or 0.
func excess[T any](items []T, size func(T) int) int {
	total := 0
	for _, item := range items {
		total += size(item)
	}
	if total < keptBytes+pageBytes {
		return 0
	}
	page := 0
	for i, item := range items {
		page += size(item)
		if page >= pageBytes {
			return i + 1
		}
	}
	return 0
}

// size estimates a request's size in bytes.
func (r *Request) size() int {
	return 600 + textSize(r.Statement, r.Plan, r.Args) + 300*len(r.Approvals) + len(r.Message)
}

// Open returns the number of requests waiting for approval or execution, and the earliest proposal time.
func (s *State) Open() (n int, oldest Millis) {
	for _, r := range s.d.Requests {
		if !r.Phase.Open() {
			continue
		}
		n++
		if n == 1 || r.ProposedAt < oldest {
			oldest = r.ProposedAt
		}
	}
	return n, oldest
}

func (d *data) archived() Mark {
	if d.Archived == nil {
		return Mark{}
	}
	return *d.Archived
}

// Archived returns the mark at which the archive ends.
func (s *State) Archived() Mark { return s.d.archived() }

// proposed returns the total number of requests. IDs start at 1.
func (d *data) proposed() uint64 { return d.archived().Requests + uint64(len(d.Requests)) }

// find returns an unarchived request, or nil.
func (d *data) find(id uint64) *Request {
	i, ok := slices.BinarySearchFunc(d.Requests, id, func(r *Request, id uint64) int { return int(r.ID) - int(id) })
	if !ok {
		return nil
	}
	return d.Requests[i]
}
