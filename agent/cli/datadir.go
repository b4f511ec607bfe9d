package cli

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"foreshadow/agent/database"
)

// actAsOwner switches from root to the owner of the data directory, so that the agent can read the files that the
// command creates.
func actAsOwner(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || os.Geteuid() != 0 {
		return nil // the command reports a missing directory
	}
	owner := info.Sys().(*syscall.Stat_t)
	if owner.Uid == 0 {
		return nil
	}
	return errors.Join(syscall.Setgroups([]int{int(owner.Gid)}), syscall.Setgid(int(owner.Gid)), syscall.Setuid(int(owner.Uid)))
}

// agentDir returns the agent's data directory. For foreshadow dev, that is a subdirectory of dir.
func agentDir(dir string) string {
	if below := filepath.Join(dir, devAgent); database.DataDirUsed(below) && !database.DataDirUsed(dir) {
		return below
	}
	return dir
}
