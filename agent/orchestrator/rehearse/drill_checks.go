package rehearse

import (
	"context"
	_ "embed" // for go:embed
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/local"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

//go:embed sql/drill_tables.sql
var tablesSQL string

// inventory records the contents of a database for comparison after a recovery.
type inventory struct {
	tables []table
	behind []string // sequences that would generate duplicate keys
}

type table struct {
	oid      uint32
	name     string
	unlogged bool
	rows     int64
	writes   int64 // from the server's statistics
	written  bool  // modified during the drill
}

func (d *drill) inventory(ctx context.Context, server *local.Lease) (*inventory, error) {
	conn, err := server.Connect(ctx, server.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var v inventory
	if v.tables, err = tablesOf(ctx, conn); err != nil {
		return nil, fmt.Errorf("list tables: %w", err)
	}
	for i := range v.tables {
		t := &v.tables[i]
		if err := conn.QueryRow(ctx, "SELECT count(*) FROM ONLY "+t.name).Scan(&t.rows); err != nil {
			return nil, fmt.Errorf("count the rows of %s: %w", t.name, err)
		}
	}
	v.behind, err = laggingSequences(ctx, conn)
	return &v, err
}

func tablesOf(ctx context.Context, conn *pgx.Conn) ([]table, error) {
	rows, err := conn.Query(ctx, tablesSQL)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(r pgx.CollectableRow) (t table, err error) {
		return t, r.Scan(&t.oid, &t.name, &t.unlogged, &t.writes)
	})
}

// laggingSequences returns the sequences whose next value is not above the highest key.
func laggingSequences(ctx context.Context, conn *pgx.Conn) (out []string, err error) {
	all, err := catalog.SequenceUses(ctx, catalog.On(conn))
	if err != nil {
		return nil, fmt.Errorf("list sequences: %w", err)
	}
	for _, s := range all {
		if !s.Default || s.Increment < 0 || !s.Integer() {
			continue
		}
		var low bool
		sql := fmt.Sprintf("SELECT coalesce((SELECT max(%s) FROM %s) > "+
			"(SELECT last_value - (NOT is_called)::int FROM %s), false)",
			s.Column, s.Table, s.Sequence)
		if err := conn.QueryRow(ctx, sql).Scan(&low); err != nil {
			return nil, fmt.Errorf("compare sequence %s with its column: %w", s.Sequence, err)
		}
		if low {
			out = append(out, s.Sequence)
		}
	}
	return out, nil
}

// written marks the tables that the load modifies, whose row counts may change until the crash.
func (d *drill) written(ctx context.Context, server *local.Lease, before *inventory) error {
	conn, err := server.Connect(ctx, server.Name)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	now, err := tablesOf(ctx, conn)
	if err != nil {
		return fmt.Errorf("list tables: %w", err)
	}
	for _, t := range now {
		if i := slices.IndexFunc(before.tables, func(b table) bool { return b.name == t.name }); i >= 0 {
			before.tables[i].written = t.writes > before.tables[i].writes
		}
	}
	return nil
}

// compare checks the database against the earlier inventory, and checks its integrity.
func (d *drill) compare(ctx context.Context, server *local.Lease, before *inventory) error {
	after, err := d.inventory(ctx, server)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		d.add(check("rows", Unknown, sqlerr.From(err).Message))
	} else {
		d.add(compareRows(before.tables, after.tables))
		d.add(compareSequences(before.behind, after.behind))
	}
	return d.checkIntegrity(ctx, server)
}

func (d *drill) checkIntegrity(ctx context.Context, server *local.Lease) error {
	for _, step := range []func(context.Context, *local.Lease) Step{d.constraints, d.indexes} {
		s := step(ctx, server)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		d.add(s)
	}
	return nil
}

func compareRows(before, after []table) Step {
	var same, written int
	var unlogged, differ, unclear []string
	for _, b := range before {
		i := slices.IndexFunc(after, func(a table) bool { return a.name == b.name })
		switch {
		case i < 0:
			differ = append(differ, b.name+" is missing")
		case after[i].rows == b.rows:
			same++
		case b.unlogged:
			unlogged = append(unlogged, b.name)
		case b.written:
			written++
		case after[i].rows < b.rows: // write statistics lag by up to a second
			unclear = append(unclear, fmt.Sprintf("%s has %d rows in place of %d", b.name, after[i].rows, b.rows))
		default:
			written++
		}
	}
	s := check("rows", Pass, fmt.Sprintf("%d tables have as many rows as before", same))
	if written > 0 {
		s.Detail += fmt.Sprintf("; the load changed those of %d others until the crash", written)
	}
	if unlogged != nil {
		s.Detail += "; unlogged, and so emptied by the crash: " + strings.Join(unlogged, ", ")
	}
	if differ != nil {
		s.Verdict, s.Detail = Fail, strings.Join(differ, "; ")
	} else if unclear != nil {
		s.Verdict, s.Detail = Unknown, strings.Join(unclear, "; ")+", perhaps by the load"
	}
	return s
}

func compareSequences(before, after []string) Step {
	var low []string
	for _, s := range after {
		if !slices.Contains(before, s) {
			low = append(low, s)
		}
	}
	if low != nil {
		return check("sequences", Fail, "would give keys that are taken: "+strings.Join(low, ", "))
	}
	return check("sequences", Pass, "all are above the highest key, or were below it before")
}
