package switchover

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/shadow/capture"
	"foreshadow/cluster/durable"
	"foreshadow/sql/history"
)

// journal holds everything needed to finish a switchover after a crash. Each entry is written before the action that it
// announces.
type journal struct {
	Request   uint64    `json:"request"`
	Hash      string    `json:"hash,omitempty"` // of the request
	Claim     string    `json:"claim"`          // content of claimFile
	Plan      Plan      `json:"plan"`
	Old       primary   `json:"old"`
	Promoting bool      `json:"promoting"` // the old primary is fenced, and the successor has all its WAL
	Ended     bool      `json:"ended"`
	Failed    string    `json:"failed,omitempty"` // reason for the rollback
	Receipt   string    `json:"receipt,omitempty"`
	Before    string    `json:"before"` // the successor's postgresql.auto.conf
	After     string    `json:"after"`  // the same file after the promotion
	Opened    time.Time `json:"opened"` // when the new primary began to accept writes

	// Between two hosts, each agent has a journal. These fields are set in that of the successor's agent.
	Incoming bool      `json:"incoming,omitempty"`
	From     string    `json:"from,omitempty"` // the primary's agent
	Accepted time.Time `json:"accepted,omitzero"`

	oldSide
	newSide
}

// oldSide is what the old primary's side determines and the successor's side needs.
type oldSide struct {
	Host       string               `json:"host,omitempty"` // the successor's address; missing in old journals
	Port       int                  `json:"port,omitempty"`
	Slots      []Slot               `json:"slots"`                 // capture slots, possibly unknown after a restart; nil in old journals
	Standbys   []string             `json:"standbys"`              // slots of the old primary's other standbys
	Mark       history.LSN          `json:"mark"`                  // the old primary's flush LSN shortly before it stopped
	Last       postgres.ControlFile `json:"last"`                  // the old primary's control file after it stopped
	LastCommit history.LSN          `json:"last_commit,omitempty"` // 0 if it is unknown
	Stopped    time.Time            `json:"stopped"`               // when the stop began
}

// newSide is what the successor's side determines and the old primary's side needs.
type newSide struct {
	Handed    bool                        `json:"handed"`              // the new slots exist, and clients may have written since
	Handovers map[string]capture.Handover `json:"handovers,omitempty"` // by slot
	Minimums  map[string]string           `json:"minimums,omitempty"`  // the settings that its standbys need
}

// coordinates reports whether this agent has the old primary, and another agent has the successor.
func (j *journal) coordinates() bool { return j.Plan.Agent != "" && !j.Incoming }

const journalFile = "switchover.json"

// readJournal returns nil if there has been no switchover.
func readJournal(dir string) (*journal, error) {
	j := &journal{}
	err := durable.ReadJSON(filepath.Join(dir, journalFile), j)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the switchover journal: %w", err)
	}
	return j, nil
}

// write changes the journal and stores it durably. If storing fails, the change still applies in this process.
func (s *Switcher) write(j *journal, change func(*journal)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(j)
	s.journal = j
	if err := durable.WriteIndentedJSON(filepath.Join(s.o.Dir, journalFile), j); err != nil {
		return fmt.Errorf("write the switchover journal: %w", err)
	}
	return nil
}
