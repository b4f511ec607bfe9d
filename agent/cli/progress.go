package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"foreshadow/agent"
	"foreshadow/agent/shadow/ingest"
)

const progressInterval = 200 * time.Millisecond

// showProgress prints the progress of the initial copy, and then a line "ready".
func showProgress(ctx context.Context, a *agent.Agent, out io.Writer) {
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	shown := map[string]string{}
	for {
		for _, o := range a.Copies() {
			if line := copyLine(o); shown[o.Object] != line {
				shown[o.Object] = line
				fmt.Fprintln(out, line)
			}
		}
		select {
		case <-a.Ready():
			fmt.Fprintln(out, "ready")
			return
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func copyLine(o ingest.Operation) string {
	line := fmt.Sprintf("copy %-24s %10d", o.Object, o.Done)
	if o.Total <= 0 {
		return line + " " + o.Unit
	}
	return line + fmt.Sprintf(" of about %d %s (%d %%)", o.Total, o.Unit, min(100, 100*o.Done/o.Total))
}
