package local

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/host"
)

// Meter implements host.Meter for the postmaster whose process ID it returns.
type Meter func() int

func (Meter) CPUTimes(_ context.Context, backend uint32) (t host.CPUTimes, _ error) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", backend))
	_, _ = fmt.Sscan(string(text), &t.Running, &t.Waiting)

	text, _ = os.ReadFile(fmt.Sprintf("/proc/%d/io", backend))
	_, count, _ := strings.Cut(string(text), "\nread_bytes:")
	_, _ = fmt.Sscan(count, &t.ReadBytes)
	return t, nil
}

func (m Meter) Usage(context.Context) (host.Usage, error) {
	text, _ := os.ReadFile("/proc/stat")
	var label string
	var user, nice, system, idle, ioWait, irq, softIRQ, stolen time.Duration
	_, _ = fmt.Sscan(string(text), &label, &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &stolen)
	return host.Usage{Busy: (user + nice + system + irq + softIRQ + stolen) * tick, Idle: (idle + ioWait) * tick,
		Server: cpuTime(m())}, nil
}

// tick is the unit of times in /proc on Linux.
const tick = 10 * time.Millisecond

func cpuTime(pid int) time.Duration {
	if pid <= 0 {
		return 0
	}
	own := filepath.Join("/proc", strconv.Itoa(pid), "stat")
	var ticks int64
	for range 10 {
		_, self, ended := processStat(own)
		ticks = self + ended
		files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
		for _, file := range files {
			if parent, child, _ := processStat(file); parent == pid {
				ticks += child
			}
		}
		if _, _, now := processStat(own); now == ended {
			break // otherwise a child exited meanwhile and was miscounted
		}
	}
	return time.Duration(ticks) * tick
}

// processStat returns a process's parent and the ticks used by the process and its exited children, or zeros if it is
// gone.
func processStat(file string) (parent int, self, ended int64) {
	text, _ := os.ReadFile(file)
	fields := bytes.Fields(text[bytes.LastIndexByte(text, ')')+1:]) // starts at the third field
	if len(fields) < 15 {
		return 0, 0, 0
	}
	number := func(i int) int64 {
		n, _ := strconv.ParseInt(string(fields[i]), 10, 64)
		return n
	}
	return int(number(1)), number(11) + number(12), number(13) + number(14)
}
