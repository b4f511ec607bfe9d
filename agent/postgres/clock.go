package postgres

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Clock shifts the time of day that a server sees. Monotonic clocks, timers and file times are not shifted. The zero
// value is the real clock.
//
// The library is that of datefudge. libfaketime is not suitable: it returns the real time to a signal handler that
// interrupts a wait, so statement_timeout, lock_timeout and deadlock detection never fire in a waiting session.
type Clock struct {
	Library string        // preloaded into the server; see FindClockLibrary
	Offset  time.Duration // added to the real time, in whole seconds
}

// FindClockLibrary returns the path of datefudge's library, or "" if it is not installed.
func FindClockLibrary() string {
	for _, dir := range []string{"/usr/lib/*-linux-gnu", "/usr/lib64", "/usr/libexec", "/usr/lib", "/usr/local/lib"} {
		if found, _ := filepath.Glob(dir + "/datefudge/*datefudge.so"); len(found) > 0 {
			return found[0]
		}
	}
	return ""
}

// environ returns the variables that apply this clock to a process. datefudge subtracts its value from the real time.
func (c Clock) environ() []string {
	if c.Library == "" {
		return nil
	}
	return []string{"LD_PRELOAD=" + strings.TrimSpace(c.Library+" "+os.Getenv("LD_PRELOAD")),
		"DATEFUDGE=" + strconv.FormatInt(-int64(c.Offset/time.Second), 10)}
}
