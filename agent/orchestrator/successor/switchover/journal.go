package switchover

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/shadow/capture"
	"foreshadow/sql/history"
)

// journal is all that a switch has to know after a crash. It is written before what it announces.
type journal struct {
	Request   uint64  `json:"request"`
	Claim     string  `json:"claim"` // stands in the old primary's data directory while the switch may touch it
	Plan      Plan    `json:"plan"`
	Old       primary `json:"old"`
	Promoting bool    `json:"promoting"` // from here on it goes forward; before, it goes back
	Ended     bool    `json:"ended"`
	Failed    string  `json:"failed,omitempty"` // why it went back
	Receipt   string  `json:"receipt,omitempty"`

	Before   string      `json:"before"`   // the successor's postgresql.auto.conf
	After    string      `json:"after"`    // the same once it is the primary
	Slots    []Slot      `json:"slots"`    // of capture, which a next start may not know; nil in old journals
	Standbys []string    `json:"standbys"` // slots of others that followed it too
	Mark     history.LSN `json:"mark"`     // where the old primary's log was shortly before it stopped
	Last     controlFile `json:"last"`     // of the old primary when it had stopped
	Stopped  time.Time   `json:"stopped"`  // when its stop began
	Opened   time.Time   `json:"opened"`   // when clients could write to the new one
	Handed   bool        `json:"handed"`   // its slots stand, and clients may have written since

	Handovers map[string]capture.Handover `json:"handovers,omitempty"` // by slot
}

const journalFile = "switchover.json"

// readJournal returns nil if there was no switch yet.
func readJournal(dir string) (*journal, error) {
	b, err := os.ReadFile(filepath.Join(dir, journalFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	j := &journal{}
	if err == nil {
		err = json.Unmarshal(b, j)
	}
	if err != nil {
		return nil, fmt.Errorf("read the journal of switches: %w", err)
	}
	return j, nil
}

// write changes the journal, and makes that durable before it returns. After an error it counts until this process ends.
func (s *Switcher) write(j *journal, change func(*journal)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(j)
	s.journal = j
	b, err := json.MarshalIndent(j, "", " ")
	if err == nil {
		err = replaceFile(filepath.Join(s.o.Dir, journalFile), b)
	}
	if err != nil {
		return fmt.Errorf("write the journal of switches: %w", err)
	}
	return nil
}

// replaceFile replaces a file as a whole, also across a power cut.
func replaceFile(path string, content []byte) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		return err
	}
	return syncPath(filepath.Dir(path))
}

// syncPath makes a file or what a directory lists durable.
func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
