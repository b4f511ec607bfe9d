// Package kerneltest provides small disks for tests.
package kerneltest

import (
	"fmt"
	"os/exec"
	"testing"
)

// MountDisk mounts a file system of a fixed size until the test ends. It skips the test if that is not possible.
func MountDisk(t testing.TB, dir string, megabytes int) {
	t.Helper()
	size := fmt.Sprintf("size=%dm", megabytes)
	if err := exec.Command("mount", "-t", "tmpfs", "-o", size, "tmpfs", dir).Run(); err != nil {
		t.Skipf("SKIPPED: mounting a small disk needs root on Linux: %v", err)
	}
	t.Cleanup(func() {
		if out, err := exec.Command("umount", "--lazy", dir).CombinedOutput(); err != nil {
			t.Errorf("unmount %s: %v: %s", dir, err, out)
		}
	})
}
