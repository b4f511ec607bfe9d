package server

import (
	"context"
	"fmt"
	"io"

	"foreshadow/agent/config"
	"foreshadow/agent/database"
)

// checkStandbys prints which standbys release tests can take into account.
func checkStandbys(ctx context.Context, source config.Source, out io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	standbys, err := database.CheckStandbys(ctx, source)
	if err != nil {
		fmt.Fprintf(out, "warning: could not check the primary's standbys: %v\n", err)
		return
	}

	for _, s := range standbys.Known {
		if s.Problem == "" {
			fmt.Fprintf(out, "ok: release tests include the reads of standby %s\n", s.Name)
			continue
		}
		fmt.Fprintf(out, "warning: standby %s cannot be read: %s\n", s.Name, s.Problem)
		fmt.Fprintln(out, "    It must accept the role and the password of source.dsn, and have pg_stat_statements in shared_preload_libraries.")
	}

	const remedy = "    Add each one to source.standbys, as HOST:PORT. Set source.idle-standbys to the number of those that serve no reads."
	switch {
	case standbys.Unread == 0:
	case source.Group != "":
		fmt.Fprintf(out, "note: standbys that must have an agent of the group beside them, or else be declared: %d\n%s\n",
			standbys.Unread, remedy)
	default:
		fmt.Fprintf(out, "warning: standbys whose reads release tests cannot see: %d\n%s\n", standbys.Unread, remedy)
	}
}
