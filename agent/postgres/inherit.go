package postgres

import (
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// closeFilesOnExec keeps the next child process from inheriting the agent's open files. DuckDB opens files without
// O_CLOEXEC, so a server would keep deleted history segments on disk while it runs. A file that is opened between this
// call and the start is still inherited.
func closeFilesOnExec() error {
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	for _, f := range open {
		if fd, err := strconv.Atoi(f.Name()); err == nil && fd > 2 {
			syscall.CloseOnExec(fd)
		}
	}
	return nil
}

// defaultTimerSlack sets the default timer slack for processes started by the calling thread, which would otherwise inherit
// the agent's larger slack (see agent/shadow/capture). restore resets the thread's slack.
func defaultTimerSlack() (restore func()) {
	const slack = 50_000 // nanoseconds
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, slack, 0, 0, 0)
	return func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0) }
}
