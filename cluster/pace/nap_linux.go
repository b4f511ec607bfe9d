//go:build linux

package pace

import (
	"runtime"
	"syscall"
	"time"
)

// Nap blocks the thread for a short time, precisely and without waking other threads. A Go timer takes at least a
// millisecond, and the agent's timer slack adds another.
func Nap(d time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(d/4), 0)
	_ = syscall.Nanosleep(new(syscall.NsecToTimespec(d.Nanoseconds())), nil)         // a signal may end it early
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, 0, 0) // restore the default
}
