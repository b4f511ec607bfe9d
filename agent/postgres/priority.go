package postgres

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// lowerPriority lowers the priority of a server's current and future processes until the server exits. Failures are ignored.
//
// An inherited nice value is not enough: with sched_autogroup, Linux weighs sessions instead of processes, and each
// child of a postmaster starts a new session. The postmaster stays in the agent's session, which keeps its weight.
func (p *process) lowerPriority(nice int) {
	postmaster := p.cmd.Process.Pid
	lowerProcess(postmaster, nice)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	lowered := map[string]bool{}
	for {
		children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", postmaster))
		before := lowered
		lowered = map[string]bool{}
		for _, child := range strings.Fields(string(children)) {
			lowered[child] = before[child] || lowerSession(child, nice)
		}
		select {
		case <-p.done:
			return
		case <-tick.C:
		}
	}
}

// lowerSession lowers the priority of a child and its session. It returns false if it must be retried: a new child is
// still in the agent's session, and Linux rate-limits these changes for unprivileged users.
func lowerSession(child string, nice int) bool {
	pid, _ := strconv.Atoi(child)
	if session, err := unix.Getsid(pid); err != nil || session != pid {
		return false
	}
	lowerProcess(pid, nice)
	err := os.WriteFile("/proc/"+child+"/autogroup", []byte(strconv.Itoa(nice)), 0)
	return !errors.Is(err, unix.EAGAIN)
}

// lowerProcess sets the nice value and SCHED_BATCH, so that the process does not preempt others on wakeup.
func lowerProcess(pid, nice int) {
	_ = unix.SchedSetAttr(pid, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_BATCH, Nice: int32(nice)}, 0)
}

// oomScoreIncrement is added to the agent's oom_score_adj. It corresponds to 30% of the memory.
const oomScoreIncrement = 300

// raiseOOMScore makes the OOM killer choose the server and its children before the agent. Raising the score needs no
// privileges, so this only fails on systems without the file.
func (p *process) raiseOOMScore() {
	text, _ := os.ReadFile("/proc/self/oom_score_adj")
	own, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	score := strconv.Itoa(min(own+oomScoreIncrement, 1000))
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", p.cmd.Process.Pid), []byte(score), 0)
}
