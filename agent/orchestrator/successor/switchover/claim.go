package switchover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"foreshadow/sql/sqlerr"
)

// claimFile lies in the old primary's data directory while a switch may stop it, and names the switch. So two agents never
// switch at a time, and a journal that a restored backup brought back touches no server.
const claimFile = "foreshadow_switchover"

// claim makes the old primary ours. It also shows, before anything has stopped, that its directory can be written to.
func (w *work) claim() error {
	own := claimFile + "_" + w.j.Claim
	if err := w.old.WriteFile(own, []byte(w.j.Claim)); err != nil {
		return fmt.Errorf("write to the primary's data directory: %w", err)
	}
	path := filepath.Join(w.old.Dir(), claimFile)
	err := os.Link(filepath.Join(w.old.Dir(), own), path) // unlike a rename, it replaces nothing
	if errors.Is(err, fs.ErrExist) {
		err = sqlerr.New(sqlerr.ObjectInUse, "another agent is switching this primary over").
			WithHint("If no other agent does, make sure that only one server is the primary, and remove %s.", path)
	}
	return errors.Join(err, os.Remove(filepath.Join(w.old.Dir(), own)), syncPath(w.old.Dir()))
}

// claimed says whether the old primary is ours. An error means that its data directory is not there now.
func (w *work) claimed() (bool, error) {
	if _, err := w.old.ReadFile("PG_VERSION"); err != nil {
		return false, err
	}
	text, err := w.old.ReadFile(claimFile)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return string(text) == w.j.Claim, err
}

// release ends a claim, after the journal says that the switch has ended.
func (w *work) release() {
	ours, err := w.claimed()
	if ours {
		err = removeDurably(filepath.Join(w.old.Dir(), claimFile))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.s.o.Log.Warn("the mark of a switch is left in the old primary's data directory", "file", claimFile, "error", err)
	}
}
