//go:build !linux

package kernel

import (
	"errors"
	"syscall"
	"time"
)

// kernel_linux.go documents these names.

func WithParentDeathSignal(attr *syscall.SysProcAttr, _ syscall.Signal) *syscall.SysProcAttr {
	return attr
}

func SetTimerSlack(time.Duration)  {}
func LowerPriority(_, _ int)       {}
func SetThreadUID(int) error       { return errors.ErrUnsupported }
func NoNewPrivileges() bool        { return false }
func PeerPID(uintptr) (int, error) { return 0, errors.ErrUnsupported }
func NonblockingPipe([]int) error  { return errors.ErrUnsupported }
func SyncFileSystem(uintptr) error { return errors.ErrUnsupported }
func Reflinks(string) bool         { return false }

func PeerClosed(uintptr) bool              { return false }
func SetTCPUserTimeout(uintptr, int) error { return errors.ErrUnsupported }
