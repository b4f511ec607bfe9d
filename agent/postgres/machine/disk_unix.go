//go:build unix

package machine

import (
	"fmt"
	"syscall"
)

// Disk returns the free and the total bytes of the file system that holds dir.
func Disk(dir string) (free, all int64, err error) {
	var st syscall.Statfs_t
	if err := syscall.Statfs(dir, &st); err != nil {
		return 0, 0, fmt.Errorf("read free disk space: %w", err)
	}
	return int64(st.Bavail * uint64(st.Bsize)), int64(st.Blocks * uint64(st.Bsize)), nil
}
