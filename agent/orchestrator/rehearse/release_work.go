package rehearse

import (
	"context"
	"fmt"
	"time"

	"foreshadow/forecast/risk"

	"github.com/jackc/pgx/v5"
)

// estimateWork estimates the work of each statement of a script. conn must be the session that runs the script, because
// its search_path resolves the names.
func estimateWork(ctx context.Context, script *risk.Script, conn *pgx.Conn) ([]risk.Work, error) {
	_, _ = conn.Exec(ctx, "SET jit = off") // compiling the catalog query would take seconds
	defer func() { _, _ = conn.Exec(ctx, "RESET jit") }()
	rows, _ := conn.Query(ctx, sqlFile("release_tables")) // ForEachRow returns the error
	tables := map[string]risk.Table{}
	var name string
	var t risk.Table
	_, err := pgx.ForEachRow(rows, []any{&name, &t.Rows, &t.Heap, &t.Index, &t.Toast}, func() error {
		tables[name] = t
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the sizes of tables: %w", err)
	}
	c, err := script.Catalog(ctx, func(ctx context.Context, sql string, args ...string) ([][]*string, error) {
		values := make([]any, len(args))
		for i := range args {
			values[i] = args[i]
		}
		rows, _ := conn.Query(ctx, sql, values...)
		return pgx.CollectRows(rows, func(r pgx.CollectableRow) ([]*string, error) {
			text := make([]*string, 1)
			return text, r.Scan(&text[0])
		})
	})
	if err != nil {
		return nil, err
	}
	return script.Works(c, tables), nil
}

// timed returns the statements whose work is known, with their durations excluding lock waits.
func (m *migration) timed(now time.Time) (out []risk.Measured) {
	for i, part := range m.partOf {
		if s := m.steps[i]; part < len(m.planned) && m.planned[part] != (risk.Work{}) && s.Verdict == "" {
			out = append(out, risk.Measured{At: now, Seconds: (s.Duration - s.Waited) / 1000, Work: m.planned[part]})
		}
	}
	return out
}
