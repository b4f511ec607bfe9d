package successor

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"foreshadow/agent/postgres"
)

// A successor has a folder with its record, the data directory and that of its socket. A folder without a record is
// not ours.
const recordFile = "successor.json"

// record is the persistent state of a successor.
type record struct {
	State     string    `json:"state"`
	Config    Config    `json:"config"`
	Hash      string    `json:"hash"`
	RequestID int64     `json:"request_id"`
	CreatedAt time.Time `json:"created_at"`
	Built     bool      `json:"built"`              // it has stood before: if its build fails, it is tried again
	Whole     bool      `json:"whole"`              // its data are a complete standby, or a primary
	Dropped   bool      `json:"dropped"`            // all that may be left is its slot
	Slot      bool      `json:"slot"`               // we may have made its slot: else one of that name is another agent's
	Follower  *Follower `json:"follower,omitempty"` // an old primary; nil for a server that the agent built
	Boot      string    `json:"boot"`               // of the host when its server was last seen running
	Replaced  bool      `json:"replaced"`           // another server has been the primary since then
}

// successor is a record with its state in this process. What its lock does not guard, the Keeper's does.
type successor struct {
	record  record // its Config never changes
	control *postgres.Control
	items   []Status                // of the last check
	cancel  context.CancelCauseFunc // of a build under way
	done    chan struct{}           // closed when that build has ended
	err     error                   // its outcome

	work       sync.Mutex // held while the server is looked after
	complaint  string     // the last error, which is logged once
	configured time.Time  // when it was last given the primary's settings
	warmed     time.Time  // when it was last started to fill its cache
	told       string     // the state that people know
	changed    time.Time  // when its state last became another one
	retryAt    time.Time  // when a failed build begins again
	failures   int        // of builds, one after the other
	twins      twins
}

func (k *Keeper) folder(name string) string { return filepath.Join(k.opts.Dir, name) }

func (k *Keeper) dataDir(name string) string { return filepath.Join(k.folder(name), "data") }

// owns says that a successor's folder is ours, not that of a primary which the user has made.
func (k *Keeper) owns(s *successor) bool { return s.control.Dir() == k.dataDir(s.record.Config.Name) }

// socketDir is where the agent connects to a successor. Only the server's OS user and root can enter it.
func (k *Keeper) socketDir(name string) string {
	dir := filepath.Join(k.folder(name), "run")
	if len(dir) <= postgres.LongestSocketDir {
		return dir
	}
	return filepath.Join("/tmp", fmt.Sprintf("fss-%x", sha256.Sum256([]byte(dir)))[:24])
}

// save writes the record durably.
func (k *Keeper) save(r record) error {
	raw, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	path := filepath.Join(k.folder(r.Config.Name), recordFile)
	_ = os.Remove(path + ".new") // the folder belongs to the server's OS user, whose link could lead root elsewhere
	f, err := os.OpenFile(path+".new", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(raw)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write record of successor %q: %w", r.Config.Name, err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// update changes a record and saves it.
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

// load reads the records. What an earlier process was building stays until Run or Create clears it away, as that needs
// the primary.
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
		raw, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var r record
		if err == nil {
			err = json.Unmarshal(raw, &r)
		}
		if folder := filepath.Base(filepath.Dir(path)); err == nil && r.Config.Name != folder {
			err = fmt.Errorf("it is of successor %q", r.Config.Name)
		}
		if err != nil {
			return fmt.Errorf("read record %q: %w", path, err)
		}
		s, err := k.take(r)
		if err != nil {
			return err
		}
		s.told = r.State
		k.successors[r.Config.Name] = s
	}
	return nil
}

func (k *Keeper) take(r record) (*successor, error) {
	binDir, dir, osUser := k.opts.BinDir, k.dataDir(r.Config.Name), k.opts.OSUser
	if f := r.Follower; f != nil {
		binDir, dir, osUser = f.BinDir, f.Dir, f.OSUser
	}
	control, err := postgres.NewControl(binDir, dir, osUser)
	return &successor{record: r, control: control}, err
}
