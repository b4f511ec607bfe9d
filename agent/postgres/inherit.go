package postgres

import (
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// closeFilesOnExec keeps the next child process from inheriting our open files. DuckDB opens the files it reads without
// O_CLOEXEC, so a server would keep deleted segments of the history on disk for as long as it runs. A file that is
// opened between this call and the start is still inherited.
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

// usualTimers gives the processes that the calling thread starts timers as precise as usual. Ours may be less so, for the
// whole process (see agent/shadow/capture), which they would inherit. The thread gets its own setting back from restore.
func usualTimers() (restore func()) {
	const slack = 50_000 // nanoseconds
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, slack, 0, 0, 0)
	return func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0) }
}
