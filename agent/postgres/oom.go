package postgres

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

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
