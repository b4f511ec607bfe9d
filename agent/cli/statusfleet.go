package cli

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/sqlerr"
)

//go:embed statusfleet.sql
var fleetSQL string

// fleetStatus is the output of foreshadow status --fleet in its JSON form. Rows are keyed by column name.
type fleetStatus struct {
	At    time.Time        `json:"at"`
	Fleet []map[string]any `json:"fleet"`
}

func readFleet(ctx context.Context, conn *pgx.Conn) (fleetStatus, error) {
	answer, _ := conn.Query(ctx, fleetSQL) // CollectRows returns the error
	all, err := pgx.CollectRows(answer, pgx.RowToMap)
	if err == nil && len(all) == 0 { // a member sees at least the connected agent
		err = &pgconn.PgError{Code: sqlerr.InsufficientPrivilege, Message: "only members of the accounts may see the fleet"}
	}
	return fleetStatus{time.Now().UTC(), all}, err
}

func (r fleetStatus) exitStatus() int {
	return min(1, 1+slices.IndexFunc(r.Fleet, func(row map[string]any) bool { return row["attention"] == true }))
}

func (r fleetStatus) print(out io.Writer, _ bool) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "\tagent\tdatabase\tdays left\tworst finding\tkind\tobject\tcapture\tlag (s)\tversion\treported\n")
	for _, row := range r.Fleet {
		line, reported := "", "never"
		if row["attention"] == true {
			line = "!"
		} else if row["complete"] != true {
			line = "?"
		}
		for _, column := range []string{"agent", "source", "days_left", "severity", "kind", "object", "state", "lag_seconds", "version"} {
			line += "\t" + sanitize(fmt.Sprint(cmp.Or(row[column], any("-"))), 40)
		}
		if at, ok := row["reported_at"].(time.Time); ok {
			reported = max(0, r.At.Sub(at)).Round(time.Second).String() + " ago"
		}
		fmt.Fprintf(w, "%s\t%s\n", line, reported)
	}
	_ = w.Flush()
}
