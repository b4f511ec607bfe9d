package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"foreshadow/cluster"
)

type recoverCommand struct {
	DataDir string `help:"Data directory of a stopped agent." required:"" placeholder:"DIR"`
	Write   bool   `help:"Perform the recovery. Without this flag, the command only describes the copy."`
}

func (recoverCommand) Help() string { return help("recover") }

// Run describes this agent's copy of the cluster state and, with --write, makes it authoritative.
func (c recoverCommand) Run(t terminal) error {
	if err := actAsOwner(c.DataDir); err != nil {
		return err
	}
	r, err := cluster.Recover(filepath.Join(c.DataDir, "cluster"), time.Now(), c.Write)
	if err != nil {
		return err
	}
	fmt.Fprintf(t.out, "agent %s: last entry %d; %d entries in the audit log, the last one at %s\n", r.Agent, r.Last,
		r.Entries, r.Until.Format(time.RFC3339))
	if len(r.Lost) == 0 {
		fmt.Fprintln(t.out, "This agent is not part of a cluster, so there is nothing to recover.")
		return nil
	}
	others := strings.Join(r.Lost, ", ")
	if !c.Write {
		fmt.Fprintf(t.out, "Nothing was changed. With --write the cluster continues with this copy, and without %s.\n", others)
		return nil
	}
	fmt.Fprintf(t.out, "The cluster continues with this copy, and without %s. Start the agent, review the decisions, "+
		"and propose UNFREEZE.\nEvery other agent copies the history once you move its \"cluster\" directory away.\n", others)
	return nil
}
