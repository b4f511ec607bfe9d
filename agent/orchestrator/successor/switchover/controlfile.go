package switchover

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"foreshadow/agent/postgres"
	"foreshadow/sql/history"
)

// controlFile holds the relevant fields of pg_control, which is readable whether or not the server runs.
type controlFile struct {
	State      string      `json:"state"`
	SystemID   string      `json:"system_id"`
	Timeline   int32       `json:"timeline"`
	Checkpoint history.LSN `json:"checkpoint"` // start of the last checkpoint record
	NextXID    uint64      `json:"next_xid"`   // as of that checkpoint, with its epoch
}

// shutDown is the state of a primary that has stopped cleanly.
const shutDown = "shut down"

// standby reports whether the server, running or not, has accepted no writes since it became a standby.
func (f *controlFile) standby() bool {
	return f.State == "in archive recovery" || f.State == "shut down in recovery"
}

func readControlFile(ctx context.Context, c *postgres.Control) (controlFile, error) {
	cmd := c.Command(ctx, "pg_controldata", "--pgdata="+c.Dir())
	cmd.Env = append(cmd.Env, "LC_ALL=C")
	out, err := cmd.Output()
	if err != nil {
		return controlFile{}, fmt.Errorf("read the control file in %q: %w", c.Dir(), err)
	}
	return parseControlFile(string(out))
}

func parseControlFile(text string) (f controlFile, err error) {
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
