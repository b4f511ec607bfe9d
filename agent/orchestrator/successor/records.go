package successor

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/durable"
)

// Each successor has a directory with its record, data directory and socket directory. Directories without a record are
// ignored.
const recordFile = "successor.json"

type record struct {
	State     string    `json:"state"`
	Config    Config    `json:"config"`
	Hash      string    `json:"hash"`
	RequestID int64     `json:"request_id"`
	CreatedAt time.Time `json:"created_at"`
	Built     bool      `json:"built"`              // was built once, so a failed rebuild is retried
	Whole     bool      `json:"whole"`              // the data directory is a complete standby or primary
	Dropped   bool      `json:"dropped"`            // only the slot may remain
	Slot      bool      `json:"slot"`               // this agent may have created the slot; otherwise it is another agent's
	Follower  *Follower `json:"follower,omitempty"` // set for a former primary; nil if the agent built the server
	Boot      string    `json:"boot"`               // the host's boot ID when the server was last seen running
	Replaced  bool      `json:"replaced"`           // another server has been the primary since
}

// successor is a stored record plus its runtime state. Keeper.mu guards the fields that work does not.
type successor struct {
	record  record // record.Config is immutable
	control *postgres.Control
	items   []Status                // from the last check
	cancel  context.CancelCauseFunc // cancels the running build
	done    chan struct{}           // closed when the build ends
	err     error                   // result of the build

	work          sync.Mutex // held during maintenance of the server
	lastError     string     // the last error, to log it only once
	configured    time.Time  // time of the last configure
	warmed        time.Time  // time of the last restart for prewarming
	notifiedState string     // the state in the last notice
	changed       time.Time  // time of the last state change
	retryAt       time.Time  // when to retry a failed build
	failures      int        // consecutive build failures
	comparison    comparison
}

func (k *Keeper) dir(name string) string { return filepath.Join(k.opts.Dir, name) }

func (k *Keeper) dataDir(name string) string { return filepath.Join(k.dir(name), "data") }

// owns reports whether the agent created the data directory. It is false for the user's original primary.
func (k *Keeper) owns(s *successor) bool { return s.control.Dir() == k.dataDir(s.record.Config.Name) }

// socketDir returns the directory through which the agent connects. Only the server's OS user and root have access.
func (k *Keeper) socketDir(name string) string {
	dir := filepath.Join(k.dir(name), "run")
	if len(dir) <= postgres.LongestSocketDir {
		return dir
	}
	return filepath.Join("/tmp", fmt.Sprintf("fss-%x", sha256.Sum256([]byte(dir)))[:24])
}

func (k *Keeper) save(r record) error {
	if err := durable.WriteIndentedJSON(filepath.Join(k.dir(r.Config.Name), recordFile), r); err != nil {
		return fmt.Errorf("write record of successor %q: %w", r.Config.Name, err)
	}
	return nil
}

func (k *Keeper) update(s *successor, change func(r *record)) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	changed := s.record
	change(&changed)
	if err := k.save(changed); err != nil {
		return err
	}
	s.record = changed
	return nil
}

// load reads the records. Incomplete builds of an earlier process are left for Run or Create, because removing them
// needs the primary.
func (k *Keeper) load() error {
	probes, _ := filepath.Glob(filepath.Join(k.opts.Dir, probePrefix+"*"))
	for _, dir := range probes {
		_ = os.RemoveAll(dir)
	}
	paths, err := filepath.Glob(filepath.Join(k.opts.Dir, "*", recordFile))
	if err != nil {
		return err
	}
	for _, path := range paths {
		var r record
		err := durable.ReadJSON(path, &r)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if folder := filepath.Base(filepath.Dir(path)); err == nil && r.Config.Name != folder {
			err = fmt.Errorf("it is of successor %q", r.Config.Name)
		}
		if err != nil {
			return fmt.Errorf("read record %q: %w", path, err)
		}
		s, err := k.newSuccessor(r)
		if err != nil {
			return err
		}
		s.notifiedState = r.State
		k.successors[r.Config.Name] = s
	}
	return nil
}

func (k *Keeper) newSuccessor(r record) (*successor, error) {
	binDir, dir, osUser := k.opts.BinDir, k.dataDir(r.Config.Name), k.opts.OSUser
	if f := r.Follower; f != nil {
		binDir, dir, osUser = f.BinDir, f.Dir, f.OSUser
	}
	control, err := postgres.NewControl(binDir, dir, osUser)
	return &successor{record: r, control: control}, err
}
