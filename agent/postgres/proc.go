package postgres

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"foreshadow/cluster/pace"
)

// postmasterPID returns the process ID of the server that runs in a data directory, or 0.
func postmasterPID(dir string) int {
	pid, _, _ := readLock(dir)
	// After a crash, the PID in the lock file may have been reused.
	cwd, err := os.Stat(fmt.Sprintf("/proc/%d/cwd", pid))
	if err != nil {
		return 0
	}
	if info, err := os.Stat(dir); err != nil || !os.SameFile(cwd, info) { // dir may be a symbolic link
		return 0
	}
	return pid
}

// readLock reads postmaster.pid: the PID (0 if none), the start time in whole seconds, and the status (starting, ready,
// standby or stopping).
func readLock(dir string) (pid int, started time.Time, status string) {
	b, err := os.ReadFile(filepath.Join(dir, "postmaster.pid"))
	if err != nil {
		return 0, started, ""
	}
	lines := strings.Split(string(b), "\n")
	if pid, err = strconv.Atoi(lines[0]); err != nil || pid <= 1 {
		return 0, started, ""
	}
	const startLine, statusLine = 3, 8
	if len(lines) >= startLine {
		if at, err := strconv.ParseInt(strings.TrimSpace(lines[startLine-1]), 10, 64); err == nil {
			started = time.Unix(at, 0)
		}
	}
	if len(lines) >= statusLine {
		status = strings.TrimSpace(lines[statusLine-1])
	}
	return pid, started, status
}

// StopOrphan stops a server that an earlier run left running in the data directory.
func (s *Server) StopOrphan(ctx context.Context) error {
	pid := postmasterPID(s.opts.Dir)
	if pid == 0 {
		return nil // PostgreSQL handles a stale lock file itself
	}
	s.opts.Log.Warn("stopping a server that an earlier run left running", "pid", pid)
	_ = syscall.Kill(pid, syscall.SIGINT)
	soon, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if waitGone(soon, pid) {
		return nil
	}
	if !killTree(ctx, pid) {
		return fmt.Errorf("stop the earlier server %d: %w", pid, ctx.Err())
	}
	return nil
}

// killTree kills a postmaster and its children, which would otherwise keep running for a while, and waits for them. It
// returns false if ctx ends first.
func killTree(ctx context.Context, pid int) bool {
	all := append([]int{pid}, stopAndListChildren(pid)...)
	for _, p := range all {
		_ = syscall.Kill(p, syscall.SIGKILL)
	}
	return !slices.ContainsFunc(all, func(p int) bool { return !waitGone(ctx, p) })
}

// stopAndListChildren suspends a process before it lists its children, so that it cannot fork another one in between.
func stopAndListChildren(pid int) []int {
	_ = syscall.Kill(pid, syscall.SIGSTOP)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	poll(ctx, func() bool {
		_, ppid, state := readStat(fmt.Sprintf("/proc/%d/stat", pid))
		return ppid < 0 || state == 'T' || state == 'Z' || state == 'X'
	})
	return childrenOf(pid)
}

// childrenOf lists direct children. PostgreSQL has no grandchildren that hold its shared memory.
func childrenOf(parent int) []int {
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	var out []int
	for _, path := range stats {
		pid, ppid, _ := readStat(path)
		if ppid == parent {
			out = append(out, pid)
		}
	}
	return out
}

// readStat parses /proc/N/stat, whose command name may contain spaces and parentheses.
func readStat(path string) (pid, ppid int, state byte) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, -1, 'X'
	}
	end := bytes.LastIndexByte(b, ')')
	fields := strings.Fields(string(b[end+1:]))
	if end < 0 || len(fields) < 2 {
		return 0, -1, 'X'
	}
	pid, _ = strconv.Atoi(strings.SplitN(string(b), " ", 2)[0])
	ppid, _ = strconv.Atoi(fields[1])
	return pid, ppid, fields[0][0]
}

// waitGone waits until a process has ended or is a zombie, and returns false when the context ends first.
func waitGone(ctx context.Context, pid int) bool {
	return poll(ctx, func() bool {
		_, ppid, state := readStat(fmt.Sprintf("/proc/%d/stat", pid))
		return ppid < 0 || state == 'Z' || state == 'X'
	})
}

func poll(ctx context.Context, done func() bool) bool {
	for range pace.Every(ctx, 5*time.Millisecond) {
		if done() {
			return true
		}
	}
	return false
}
