package cli

import (
	"context"
	"fmt"

	"foreshadow/agent/governance/snapshots"
	"foreshadow/sql/sqlerr"
)

type eraseExportCommand struct {
	Dir   string `arg:"" name:"dir" help:"Directory of the export." placeholder:"DIR"`
	Table string `help:"Schema-qualified table name." required:"" placeholder:"SCHEMA.TABLE"`
	Where string `help:"Erase the rows in which the column's text equals the value." required:"" placeholder:"COLUMN=VALUE"`
}

func (eraseExportCommand) Help() string { return help("erase-export") }

// Run prints the number of erased rows. It fails if no row matches.
func (c eraseExportCommand) Run(ctx context.Context, t terminal) error {
	column, value, err := snapshots.Condition(c.Where)
	if err != nil {
		return err
	}
	n, err := snapshots.Erase(ctx, c.Dir, c.Table, column, value)
	if err == nil && n == 0 {
		err = sqlerr.New(sqlerr.InvalidParameterValue, "no row of %s has %s", c.Table, c.Where)
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(t.out, "%d rows of %s were erased\n", n, c.Table)
	return err
}
