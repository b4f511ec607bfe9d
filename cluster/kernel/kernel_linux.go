package kernel

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// WithParentDeathSignal changes attr so that the child receives a signal when the thread that started it exits.
func WithParentDeathSignal(attr *syscall.SysProcAttr, signal syscall.Signal) *syscall.SysProcAttr {
	attr.Pdeathsig = signal
	return attr
}

// SetTimerSlack sets how late the timers of the calling thread may fire. Zero restores the thread's default.
func SetTimerSlack(slack time.Duration) {
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0)
}

// LowerPriority sets the nice value and SCHED_BATCH, so that the process does not preempt others on wakeup.
func LowerPriority(pid, nice int) {
	attr := unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_BATCH, Nice: int32(nice)}
	_ = unix.SchedSetAttr(pid, &attr, 0)
}

// SetThreadUID changes the effective user of the calling thread only.
func SetThreadUID(uid int) error {
	const unchanged = ^uintptr(0)
	if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, unchanged, uintptr(uid), unchanged); errno != 0 {
		return errno
	}
	return nil
}

// NoNewPrivileges reports whether programs that this process starts ignore their setuid and setgid bits.
func NoNewPrivileges() bool {
	set, err := unix.PrctlRetInt(unix.PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0)
	return err == nil && set == 1
}

// PeerPID returns the process at the other end of a Unix socket.
func PeerPID(fd uintptr) (int, error) {
	peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, err
	}
	return int(peer.Pid), nil
}

// NonblockingPipe stores the two ends of a new pipe in fds. Both are closed on exec.
func NonblockingPipe(fds []int) error { return unix.Pipe2(fds, unix.O_CLOEXEC|unix.O_NONBLOCK) }

// SyncFileSystem flushes the whole file system that holds an open file.
func SyncFileSystem(fd uintptr) error { return unix.Syncfs(int(fd)) }

// Reflinks reports whether copies of files in a directory share their blocks, and so take almost no time or space.
func Reflinks(dir string) bool {
	var files [2]int
	for i := range files {
		fd, err := unix.Open(dir, unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
		if err != nil {
			return false
		}
		defer func() { _ = unix.Close(fd) }()
		files[i] = fd
	}
	return unix.IoctlFileClone(files[0], files[1]) == nil
}

// PeerClosed reports whether the peer of a socket has closed it, even if unread input remains.
func PeerClosed(fd uintptr) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}, 0)
	return err == nil && n > 0
}

// SetTCPUserTimeout limits how long data that was sent on a socket may remain unacknowledged.
func SetTCPUserTimeout(fd uintptr, milliseconds int) error {
	return unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds)
}
