package switchover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"foreshadow/agent/postgres"
	"foreshadow/cluster/durable"
	"foreshadow/sql/sqlerr"
)

// claimFile is in the old primary's data directory while a switchover may stop that server, and identifies the
// switchover. It keeps two agents from switching concurrently, and keeps a journal restored from a backup from
// affecting any server.
const claimFile = "foreshadow_switchover"

// oldPrimary is the server that a switchover replaces.
type oldPrimary struct {
	*postgres.Control
	s *Switcher
	j *journal
}

// claim claims the old primary for this switchover. It also verifies, before anything is stopped, that the directory is
// writable.
func (p oldPrimary) claim() error {
	own := claimFile + "_" + p.j.Claim
	if err := p.WriteFile(own, []byte(p.j.Claim)); err != nil {
		return fmt.Errorf("write to the primary's data directory: %w", err)
	}
	path := filepath.Join(p.Dir(), claimFile)
	err := os.Link(filepath.Join(p.Dir(), own), path) // unlike rename, link fails if the file exists
	if errors.Is(err, fs.ErrExist) {
		err = sqlerr.New(sqlerr.ObjectInUse, "another agent is switching this primary over").
			WithHint("If no other agent does, make sure that only one server is the primary, and remove %s.", path)
	}
	return errors.Join(err, durable.Remove(filepath.Join(p.Dir(), own))) // also makes the link durable
}

// claimed reports whether this switchover holds the claim. An error means that the data directory is currently
// unavailable.
func (p oldPrimary) claimed() (bool, error) {
	if p.j.Incoming {
		return false, nil
	}
	if _, err := p.ReadFile("PG_VERSION"); err != nil {
		return false, err
	}
	text, err := p.ReadFile(claimFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return string(text) == p.j.Claim, err
}

// release removes the claim after the journal records the end of the switchover.
func (p oldPrimary) release() {
	ours, err := p.claimed()
	if ours {
		err = durable.Remove(filepath.Join(p.Dir(), claimFile))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		p.s.o.Log.Warn("could not remove the switchover claim from the old primary's data directory", "file", claimFile, "error", err)
	}
}
