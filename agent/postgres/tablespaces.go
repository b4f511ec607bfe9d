package postgres

import (
	"os"
	"path/filepath"
)

// AllowTablespaces sets whether a server may create tablespace links. A standby on the primary's host must not: WAL
// records contain tablespace paths, so both servers would write to the same files. Such a standby stops when it replays
// CREATE TABLESPACE.
func (c *Control) AllowTablespaces(may bool) error {
	dir := filepath.Join(c.dir, "pg_tblspc")
	st, err := os.Stat(dir)
	if err != nil {
		return err
	}
	const write = 0o200
	mode := st.Mode().Perm() &^ write
	if may {
		mode |= write
	}
	return os.Chmod(dir, mode)
}
