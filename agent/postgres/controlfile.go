package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"foreshadow/sql/history"
)

// ControlFile holds the relevant fields of pg_control, which is readable whether or not the server runs.
type ControlFile struct {
	State      string      `json:"state"`
	SystemID   string      `json:"system_id"`
	Timeline   int32       `json:"timeline"`
	Checkpoint history.LSN `json:"checkpoint"` // start of the last checkpoint record
	NextXID    uint64      `json:"next_xid"`   // as of that checkpoint, with its epoch
}

// ShutDown is the state of a primary that has stopped cleanly.
const ShutDown = "shut down"

// Standby reports whether the server, running or not, has accepted no writes since it became a standby.
func (f *ControlFile) Standby() bool {
	return f.State == "in archive recovery" || f.State == "shut down in recovery"
}

// ControlFile reads the control file with pg_controldata.
func (c *Control) ControlFile(ctx context.Context) (ControlFile, error) {
	cmd := c.Command(ctx, "pg_controldata", "--pgdata="+c.dir)
	cmd.Env = append(cmd.Env, "LC_ALL=C")
	out, err := cmd.Output()
	if err != nil {
		return ControlFile{}, fmt.Errorf("read the control file in %q: %w", c.dir, err)
	}
	return parseControlFile(string(out))
}

// ControlFile reads the control file with pg_controldata.
func (s *Server) ControlFile(ctx context.Context) (ControlFile, error) {
	return (&Control{binDir: s.opts.BinDir, dir: s.opts.Dir, account: s.account}).ControlFile(ctx)
}

func parseControlFile(text string) (f ControlFile, err error) {
	all := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(line, ":"); ok {
			all[name] = strings.TrimSpace(value)
		}
	}
	f.State, f.SystemID = all["Database cluster state"], all["Database system identifier"]
	timeline, err := strconv.ParseInt(all["Latest checkpoint's TimeLineID"], 10, 32)
	f.Timeline = int32(timeline)
	if err == nil {
		f.Checkpoint, err = history.ParseLSN(all["Latest checkpoint location"])
	}
	epoch, xid, _ := strings.Cut(all["Latest checkpoint's NextXID"], ":")
	high, err1 := strconv.ParseUint(epoch, 10, 32)
	low, err2 := strconv.ParseUint(xid, 10, 32)
	f.NextXID = high<<32 | low
	if err != nil || err1 != nil || err2 != nil || f.State == "" || f.SystemID == "" {
		return f, fmt.Errorf("could not parse the output of pg_controldata: %.200q", text)
	}
	return f, nil
}
