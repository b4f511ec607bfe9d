package switchover

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"foreshadow/agent/postgres"
	"foreshadow/sql/history"
)

// controlFile is what a data directory says of its server, whether it runs or not.
type controlFile struct {
	State      string      `json:"state"`
	SystemID   string      `json:"system_id"`
	Timeline   int32       `json:"timeline"`
	Checkpoint history.LSN `json:"checkpoint"` // where the record of the last checkpoint begins
	NextXID    uint64      `json:"next_xid"`   // as of that checkpoint, with its epoch
}

// shutDown is the state of a primary that has stopped cleanly.
const shutDown = "shut down"

// standby says that the server has accepted no write since it became a standby, whether it runs or not.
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
		return f, fmt.Errorf("pg_controldata says nothing that is understood: %.200q", text)
	}
	return f, nil
}
