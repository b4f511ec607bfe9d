package switchover

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"strings"

	"foreshadow/sql/sqlerr"
)

// unitOf is the service of systemd that a process belongs to; "" if there is none.
func unitOf(pid int) string {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return parseUnit(string(text))
}

// parseUnit reads /proc/PID/cgroup, whose lines are ID:CONTROLLERS:PATH.
func parseUnit(text string) string {
	for line := range strings.Lines(text) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) == 3 && (parts[1] == "" || parts[1] == "name=systemd") && strings.HasSuffix(parts[2], ".service") {
			return path.Base(parts[2])
		}
	}
	return ""
}

// killMode says which processes of a service systemd ends when it stops that; "" where it does not tell.
func killMode(ctx context.Context, unit string) string {
	mode, _ := exec.CommandContext(ctx, "systemctl", "show", "--property=KillMode", "--value", unit).Output()
	return strings.TrimSpace(string(mode))
}

// unitNotes say what becomes of a primary that runs in a service, the agent's.
func unitNotes(unit, killMode string) []string {
	notes := []string{fmt.Sprintf("the new primary runs in %s, whose limits bind it: memory, processors, and the "+
		"folders that it and its archive_command may write to; see systemctl show %[1]s", unit)}
	if killMode == "control-group" || killMode == "mixed" {
		notes = append(notes, fmt.Sprintf("the new primary stops whenever %s is stopped or restarted: set KillMode=process there first, "+
			"as the service file of this release does", unit))
	}
	return notes
}

// systemctl is the command that has systemd start or stop the primary: systemd would start again what ends without it, and
// what the agent starts would be bound by the agent's limits.
func (p *primary) systemctl(action string) string {
	if p.Unit == "" {
		return ""
	}
	return fmt.Sprintf("systemctl %s '%s'", action, p.Unit)
}

func (s *Switcher) stopCommand(p *primary) string  { return cmp.Or(s.o.Stop, p.systemctl("stop")) }
func (s *Switcher) startCommand(p *primary) string { return cmp.Or(s.o.Start, p.systemctl("start")) }

// refuseUnit refuses a primary that only systemd may start and stop, where the agent may not ask it.
func (s *Switcher) refuseUnit(p *primary, uid int) error {
	if p.Unit == "" || uid == 0 || s.o.Stop != "" && s.o.Start != "" {
		return nil
	}
	return sqlerr.New(sqlerr.InsufficientPrivilege, "systemd runs the primary as %s, and the agent may not stop it", p.Unit).
		WithHint("Permit it by a rule of polkit, and set successor.stop to systemctl stop '%s', and successor.start likewise.", p.Unit)
}
