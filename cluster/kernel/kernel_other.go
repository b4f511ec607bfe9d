//go:build !linux

package kernel

import (
	"errors"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// kernel_linux.go documents these names.

const PollPeerClosed = unix.POLLHUP

func WithParentDeathSignal(attr *syscall.SysProcAttr, _ syscall.Signal) *syscall.SysProcAttr {
	return attr
}

func SetTimerSlack(time.Duration)  {}
func LowerPriority(pid, nice int)  { _ = unix.Setpriority(unix.PRIO_PROCESS, pid, nice) }
func SetThreadUID(int) error       { return errors.ErrUnsupported }
func NoNewPrivileges() bool        { return false }
func PeerPID(uintptr) (int, error) { return 0, errors.ErrUnsupported }
func NonblockingPipe([]int) error  { return errors.ErrUnsupported }
func SyncFileSystem(uintptr) error { return errors.ErrUnsupported }
func Reflinks(string) bool         { return false }
