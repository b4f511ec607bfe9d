package orchestrator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/cluster/durable"
)

// recordFormat is the version of new records. Those of version 1 have no Format, and none of the fields from Server on.
// Version 3 adds MaskRequests and Config.Excluded.
const recordFormat = 3

type record struct {
	Format    int            `json:"format"`
	State     string         `json:"state"`
	Config    InstanceConfig `json:"config"`
	Hash      string         `json:"hash"`
	RequestID int64          `json:"request_id"`
	CreatedAt time.Time      `json:"created_at"`
	ExpiresAt time.Time      `json:"expires_at"`
	MaxSize   int64          `json:"max_size"`
	SizeBytes int64          `json:"size_bytes"`
	Message   string         `json:"message"`
	Report    []ReportRow    `json:"report,omitempty"`
	// ClockOffset is the number of seconds by which the instance's clock is ahead of the host's. It is fixed when the
	// build begins.
	ClockOffset int64 `json:"clock_offset_seconds,omitempty"`
	// Backtest is set only in the directory of backtest results. Those records otherwise contain only the name.
	Backtest *BacktestResult `json:"backtest,omitempty"`

	Server        string     `json:"server,omitempty"`         // see serverID
	BaselineBytes int64      `json:"baseline_bytes,omitempty"` // 0 if there is no baseline
	AlteredBy     string     `json:"altered_by,omitempty"`     // hash of the last executed alteration
	Copy          *NamedCopy `json:"copy,omitempty"`           // if set, Config and Hash are derived from its instance

	MaskRequests []uint64 `json:"mask_requests,omitempty"` // the masking decisions that preceded the build
}

// key is the record's name in the registry and on disk.
func (r *record) key() string {
	if r.Copy != nil {
		return r.Copy.key()
	}
	return r.Config.Name
}

// serverID is the name of the record's server on its host.
func (r *record) serverID() string { return cmp.Or(r.Server, r.Config.hostName()) }

func (r *record) ownsServer(id string) bool {
	return id == r.serverID() || r.BaselineBytes > 0 && id == r.Config.baselineID()
}

// fullMessage returns the message, followed by what the instance lacks.
func (r *record) fullMessage() string {
	for _, row := range r.Report {
		if row.CheckName == seed.CheckComplete {
			return strings.TrimPrefix(r.Message+"; "+row.Result, "; ")
		}
	}
	return r.Message
}

// records stores each record as one file in a directory and replaces it atomically.
type records struct {
	durable.Records[record]
	mu sync.Mutex // held from a change until it is saved, to keep writes in order
}

func recordsIn(dir string) records { return records{Records: durable.Records[record]{Dir: dir}} }

// save writes the changed record durably.
func (d *records) save(change func() record) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.write(change())
}

// write requires d.mu.
func (d *records) write(r record) error {
	r.Format = recordFormat
	if err := durable.WriteIndentedJSON(d.Path(r.key()), r); err != nil {
		return fmt.Errorf("write record of instance %q: %w", r.Config.Name, err)
	}
	return nil
}

func (d *records) remove(name string) error { return durable.Remove(d.Path(name)) }

func (d *records) load() (map[string]record, error) {
	list, err := d.Load()
	all := map[string]record{}
	for _, r := range list {
		if r.Format > recordFormat {
			return nil, fmt.Errorf("record %q has version %d, which needs a newer release", r.key(), r.Format)
		}
		all[r.key()] = r
	}
	return all, err
}

// recover loads the records of ready and failed instances. It removes incomplete instances and data directories without
// a record. The executor then rebuilds approved requests.
func (g *registry) recover(o *Options) error {
	all, err := g.files.load()
	if err != nil {
		return err
	}
	var errs []error
	for name, r := range all {
		if r.State != Ready && r.Copy == nil && r.Config.Backend == onKubernetes { // sweep removes it
			r.State, r.Message = Failed, cmp.Or(r.Message, "the agent stopped during the operation")
		}
		if r.State == Ready || r.State == Failed {
			g.instances[name] = &instance{record: r, cancel: func(error) {}}
		} else {
			errs = append(errs, g.files.remove(name))
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return errors.Join(append(errs, g.removeOrphans(ctx, o.local, false, o.Log))...)
}
