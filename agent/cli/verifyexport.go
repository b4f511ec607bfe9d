package cli

import (
	"context"
	"errors"
	"fmt"

	"foreshadow/agent/governance/evidence"
	"foreshadow/agent/governance/snapshots"
)

type verifyExportCommand struct {
	Dir string `arg:"" name:"dir" help:"Directory of the export." placeholder:"DIR"`
	Key string `help:"File of public keys that must have signed the export, one per line. Do not take it from the export." placeholder:"FILE"`

	Signers string `help:"File of people who must have signed the checkpoint with ssh-keygen: one name and public key per line." placeholder:"FILE"`

	After  string `help:"Older checkpoint, which the audit log must continue." placeholder:"CHECKPOINT"`
	Erased bool   `help:"Accept that rows were erased by erase-export, and verify the others."`
}

func (verifyExportCommand) Help() string { return help("verify-export") }

// Run prints the result on one line.
func (c verifyExportCommand) Run(ctx context.Context, t terminal) error {
	m, err := c.judge(ctx)
	var unjudged *evidence.Inconclusive
	switch {
	case errors.As(err, &unjudged):
		fmt.Fprintln(t.out, "cannot judge:", err)
		return failure{2}
	case err != nil:
		fmt.Fprintln(t.out, "invalid:", err)
		return failure{1}
	}
	_, err = fmt.Fprintln(t.out, "valid:", m)
	return err
}

func (c verifyExportCommand) judge(ctx context.Context) (m *evidence.Manifest, err error) {
	w := evidence.Requirements{After: c.After}
	if c.Key != "" {
		if w.Keys, err = evidence.ReadKeys(c.Key); err != nil {
			return nil, err
		}
	}
	if c.Signers != "" {
		if w.Signers, err = evidence.ReadSigners(c.Signers); err != nil {
			return nil, err
		}
	}
	if c.Erased {
		w.Remaining = func(dir string) (int64, error) { return snapshots.Remaining(ctx, dir) }
	}
	return evidence.Verify(c.Dir, w)
}
