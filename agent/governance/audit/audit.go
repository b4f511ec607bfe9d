// Package audit forwards the replicated audit log and this agent's log of refusals to a file, syslog and a webhook.
// Forwarding is asynchronous: a receiver that is down catches up later.
package audit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"foreshadow/agent/governance/notice/post"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/state"
)

// Decisions is the audit log of decisions.
type Decisions interface {
	// ClusterID identifies the log. Reinitialized governance has a new ID and numbers entries from 1 again.
	ClusterID() string
	// AuditEntries returns the number of the last entry.
	AuditEntries() uint64
	// AuditAfter returns a batch of the entries after seq.
	AuditAfter(seq uint64) ([]state.AuditEntry, error)
}

// Options configures Open. An empty destination is disabled.
type Options struct {
	Dir       string // stores refusals and each receiver's offsets
	Agent     string
	Decisions Decisions
	File      string // receives JSON lines
	Syslog    string // /dev/log, tcp://host:port or tls://host:port
	Webhook   string // http or https
	Log       *slog.Logger
}

// Forwarder holds the log of refusals and the senders.
type Forwarder struct {
	*Refusals
	senders []*sender
}

// Open loads the stored refusals and offsets.
func Open(o Options) (*Forwarder, error) {
	r, err := OpenRefusals(filepath.Join(o.Dir, "refusals.jsonl"), o.Log)
	if err != nil {
		return nil, err
	}

	f := &Forwarder{Refusals: r}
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
		s := &sender{to: to, logs: []source{decisions(o.Decisions, o.Agent), refusals(r, o.Agent)},
			file: filepath.Join(o.Dir, kind.name+".json"), log: o.Log.With("receiver", kind.name),
			pollInterval: time.Second, backoff: post.Backoff, sent: map[string]uint64{}}
		if err := durable.ReadJSON(s.file, &s.sent); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the audit log offsets: %w", err)
		}
		f.senders = append(f.senders, s)
	}
	return f, nil
}

// Run forwards entries until ctx is canceled.
func (f *Forwarder) Run(ctx context.Context) error {
	var all sync.WaitGroup
	for _, s := range f.senders {
		all.Go(func() { s.run(ctx) })
	}
	all.Wait()
	return nil
}

// Behind returns the backlog of the slowest receiver, in entries.
func (f *Forwarder) Behind() (most uint64) {
	for _, s := range f.senders {
		most = max(most, s.behind())
	}
	return most
}
