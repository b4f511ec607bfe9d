package orchestrator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/orchestrator/seed"
	"foreshadow/cluster/durable"
)

type record struct {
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
	r := change()
	if err := durable.WriteIndentedJSON(d.Path(r.Config.Name), r); err != nil {
		return fmt.Errorf("write record of instance %q: %w", r.Config.Name, err)
	}
	return nil
}

func (d *records) remove(name string) error { return durable.Remove(d.Path(name)) }

func (d *records) load() (map[string]record, error) {
	list, err := d.Load()
	all := map[string]record{}
	for _, r := range list {
		all[r.Config.Name] = r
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
	dirs, err := os.ReadDir(filepath.Join(o.Dir, "data"))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var errs []error
	for _, d := range dirs {
		if all[d.Name()].State == Ready {
			continue
		}
		o.Log.Warn("removing an incomplete instance of an earlier run", "instance", d.Name())
		errs = append(errs, o.local.Control(d.Name()).Remove(ctx))
	}
	for name, r := range all {
		if r.State != Ready && r.Config.Backend == onKubernetes { // the API server may be down, so leave the removal to sweep
			r.State, r.Message = Failed, cmp.Or(r.Message, "the agent stopped during the operation")
		}
		if r.State == Ready || r.State == Failed {
			g.instances[name] = &instance{record: r, cancel: func(error) {}}
		} else {
			errs = append(errs, g.files.remove(name))
		}
	}
	return errors.Join(errs...)
}
