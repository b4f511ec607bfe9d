package successor

import (
	"context"
	"crypto/sha256"
	"fmt"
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

// successor is a stored record plus its runtime state. registry.mu guards the fields that work does not.
type successor struct {
	record  record // record.Config is immutable
	dir     string // holds the record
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

func dataDir(dir string) string { return filepath.Join(dir, "data") }

// owned reports whether the agent created the data directory. It is false for the user's original primary.
func (s *successor) owned() bool { return s.control.Dir() == dataDir(s.dir) }

// socketDir returns the directory through which the agent connects. Only the server's OS user and root have access.
func (s *successor) socketDir() string {
	dir := filepath.Join(s.dir, "run")
	if len(dir) <= postgres.LongestSocketDir {
		return dir
	}
	return filepath.Join("/tmp", fmt.Sprintf("fss-%x", sha256.Sum256([]byte(dir)))[:24])
}

func (s *successor) save(r record) error {
	if err := durable.WriteIndentedJSON(filepath.Join(s.dir, recordFile), r); err != nil {
		return fmt.Errorf("write record of successor %q: %w", r.Config.Name, err)
	}
	return nil
}
