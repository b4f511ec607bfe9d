// Package machine says how much memory this process may use: that of its container or service, or else of the host.
// All that sizes itself by the machine asks here. Processors are runtime.GOMAXPROCS(0), which knows such limits too.
package machine

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Usage is an amount of memory in bytes, and how much of it is in use. Memory that the kernel can free at once is not.
type Usage struct{ Total, Used int64 }

// Available is what can still be used.
func (u Usage) Available() int64 { return max(u.Total-u.Used, 0) }

// Memory is what this process may use, and whether a control group limits it to less than the host has. The root is that
// of the system whose files are read: /.
func Memory(root string) (u Usage, limited bool, err error) {
	if u, err = Host(filepath.Join(root, "proc")); err != nil {
		return u, false, err
	}
	for _, g := range groups(root) {
		limit, ok := g.number(g.limit)
		if !ok || limit >= u.Total {
			continue
		}
		used, _ := g.number(g.used)
		u, limited = Usage{Total: limit, Used: max(used-g.reclaimable(), 0)}, true
	}
	return u, limited, nil
}

// Host reads meminfo in a folder like /proc, which a container shares with its host.
func Host(proc string) (u Usage, err error) {
	f, err := os.Open(filepath.Join(proc, "meminfo"))
	if err != nil {
		return u, fmt.Errorf("read memory: %w", err)
	}
	defer f.Close()
	found := map[string]int64{}
	for lines := bufio.NewScanner(f); lines.Scan(); {
		name, rest, _ := strings.Cut(lines.Text(), ":")
		if name == "MemTotal" || name == "MemAvailable" {
			kb, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			if err != nil {
				return u, fmt.Errorf("read memory: %w", err)
			}
			found[name] = kb << 10
		}
	}
	if found["MemTotal"] == 0 {
		return u, errors.New("read memory: meminfo has no total")
	}
	return Usage{Total: found["MemTotal"], Used: found["MemTotal"] - found["MemAvailable"]}, nil
}

// group is a folder of a control group with the names of its files.
type group struct{ dir, limit, used, freeable string }

// groups are those of this process that could limit its memory, from the outermost to its own. In a container the files
// of its own group often stand where those of the host's first one would, and the path does not exist.
func groups(root string) (all []group) {
	text, _ := os.ReadFile(filepath.Join(root, "proc", "self", "cgroup"))
	for line := range strings.Lines(string(text)) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3) // ID:CONTROLLERS:PATH
		if len(f) < 3 {
			continue
		}
		g := group{limit: "memory.max", used: "memory.current", freeable: "inactive_file"}
		top := filepath.Join(root, "sys", "fs", "cgroup")
		switch f[1] {
		case "": // version 2
		case "memory":
			top = filepath.Join(top, "memory")
			g = group{limit: "memory.limit_in_bytes", used: "memory.usage_in_bytes", freeable: "total_inactive_file"}
		default:
			continue
		}
		g.dir = top
		all = append(all, g)
		for _, name := range strings.Split(strings.Trim(f[2], "/"), "/") {
			g.dir = filepath.Join(g.dir, name)
			if name != "" && name != ".." {
				all = append(all, g)
			}
		}
	}
	return all
}

// number reads a file of the group. One that is missing or says max has none.
func (g group) number(name string) (int64, bool) {
	text, err := os.ReadFile(filepath.Join(g.dir, name))
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return n, err == nil
}

// reclaimable is the cache of files that nobody has used lately.
func (g group) reclaimable() int64 {
	text, _ := os.ReadFile(filepath.Join(g.dir, "memory.stat"))
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), " "); name == g.freeable {
			n, _ := strconv.ParseInt(value, 10, 64)
			return n
		}
	}
	return 0
}
