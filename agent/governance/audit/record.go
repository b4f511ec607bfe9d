package audit

import (
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/state"
)

// record is an entry to send. text is one line of JSON without the newline.
type record struct {
	seq     uint64
	at      time.Time
	refused bool
	text    []byte
}

// origin starts every line. The log name and sequence number identify an entry. Decisions have the same numbers on all
// agents.
type origin struct {
	Log   string `json:"log"`
	Agent string `json:"agent"`
	Time  string `json:"time"`
}

func originOf(log, agent string, at state.Millis) origin {
	return origin{log, agent, at.Time().UTC().Format("2006-01-02T15:04:05.000Z")}
}

// source is the log of decisions or the log of refusals.
type source interface {
	name() string
	place() string // key for a receiver's saved offset
	last() uint64
	after(seq uint64) ([]record, error)
}

type decisions struct {
	Decisions
	agent string
}

func (decisions) name() string { return "decisions" }

func (d decisions) place() string { return d.name() + " of " + d.ClusterID() }

func (d decisions) last() uint64 { return d.AuditEntries() }

func (d decisions) after(seq uint64) ([]record, error) {
	entries, err := d.AuditAfter(seq)
	out := make([]record, len(entries))
	for i, e := range entries {
		out[i] = record{e.Seq, e.At.Time(), false, post.Line(struct {
			origin
			Cluster string `json:"cluster"`
			state.AuditEntry
		}{originOf(d.name(), d.agent, e.At), d.ClusterID(), e})}
	}
	return out, err
}

type refusals struct {
	*Refusals
	agent string
}

func (refusals) name() string { return "refusals" }

func (r refusals) place() string { return r.name() }

func (r refusals) after(seq uint64) ([]record, error) {
	all := r.List(seq)
	out := make([]record, len(all))
	for i, x := range all {
		out[i] = record{x.Seq, x.At.Time(), true, post.Line(struct {
			origin
			Refusal
		}{originOf(r.name(), r.agent, x.At), x})}
	}
	return out, nil
}
