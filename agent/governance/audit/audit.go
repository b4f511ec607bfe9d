// Package audit sends the audit trail on as it grows: to a file, to syslog and to a URL. The trail is the audit log of
// decisions, which all agents have, and a log of this agent's own of what was refused. The process calls it. It decides
// nothing, and nobody waits for it: a receiver that is down gets later what it has missed.
package audit

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/state"
)

// Decisions is the audit log of decisions.
type Decisions interface {
	// ClusterID names the log: governance that is begun anew has another one, numbered from 1 again.
	ClusterID() string
	// AuditEntries is the number of the last entry.
	AuditEntries() uint64
	// AuditAfter gives entries that follow a number, some at a time.
	AuditAfter(seq uint64) ([]state.AuditEntry, error)
}

// Options says what is sent, and where; "" is nowhere.
type Options struct {
	Dir       string // for refusals, and how far each receiver is
	Agent     string
	Decisions Decisions
	File      string // lines of JSON are appended to it
	Syslog    string // /dev/log, tcp://host:port or tls://host:port
	Webhook   string // http or https
	Log       *slog.Logger
}

// Trail is what was decided and refused.
type Trail struct {
	*Refusals
	senders []*sender
}

// Open reads what the agent has kept.
func Open(o Options) (*Trail, error) {
	r, err := OpenRefusals(filepath.Join(o.Dir, "refusals.jsonl"), o.Log)
	if err != nil {
		return nil, err
	}
	t := &Trail{Refusals: r}
	for _, kind := range []struct {
		name, to string
		open     func(string) (receiver, error)
	}{{"file", o.File, newFile}, {"syslog", o.Syslog, newSyslog}, {"webhook", o.Webhook, newWebhook}} {
		if kind.to == "" {
			continue
		}
		to, err := kind.open(kind.to)
		if err != nil {
			return nil, fmt.Errorf("audit.%s: %w", kind.name, err)
		}
		s := &sender{to: to, logs: []source{decisions{o.Decisions, o.Agent}, refusals{r, o.Agent}},
			file: filepath.Join(o.Dir, kind.name+".json"), log: o.Log.With("receiver", kind.name),
			look: time.Second, pauses: post.Pauses()}
		if err := s.read(); err != nil {
			return nil, err
		}
		t.senders = append(t.senders, s)
	}
	return t, nil
}

// Run sends until ctx ends.
func (t *Trail) Run(ctx context.Context) error {
	var all sync.WaitGroup
	for _, s := range t.senders {
		all.Go(func() { s.run(ctx) })
	}
	all.Wait()
	return nil
}

// Behind is how many entries the receiver lacks that is furthest behind.
func (t *Trail) Behind() (most uint64) {
	for _, s := range t.senders {
		most = max(most, s.behind())
	}
	return most
}
