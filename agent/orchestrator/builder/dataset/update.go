package dataset

import (
	"context"
	"fmt"
	"strings"

	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/sql/quote"
)

// maxUpdatedShare is the share of a large table's rows up to which Update changes them one by one. Such rows may move to
// the end of the table, which becomes larger by that share.
const maxUpdatedShare = 0.03

// Update is like Rewrite in the existing order, but does not write the other rows again if few rows of a large table
// change. It may be called once for each table.
func (s *Session) Update(ctx context.Context, t *Table, values map[*Column]string, joins, consequence string) (bool, error) {
	rows := t.Rows + t.NewRows
	if rows <= SampleRows {
		return s.Rewrite(ctx, t, values, joins+InPlace, consequence)
	}

	columns := Filter(t.Columns, func(c *Column) bool { return values[c] != "" })
	limit := int64(maxUpdatedShare*float64(rows)) / int64(1+len(t.bounds)/100) // each row is sought in every partition
	changed, err := s.stageChanges(ctx, t, columns, values, joins, limit)
	if err == nil && changed == limit {
		return s.Rewrite(ctx, t, values, joins+InPlace, consequence)
	}
	if err == nil && changed > 0 {
		err = s.applyChanges(ctx, t, columns)
	}
	if CausedByRow(err) {
		s.Reportf(t, fidelity.CheckRule, "%s: %s", consequence, Reason(err))
		return false, nil
	}
	return err == nil, err
}

// stageChanges stores the places and new values of up to limit rows that change, and returns their number.
func (s *Session) stageChanges(ctx context.Context, t *Table, columns []*Column, values map[*Column]string, joins string,
	limit int64) (int64, error) {
	if err := s.Run(ctx, "DROP TABLE IF EXISTS "+t.Support("changes")); err != nil {
		return 0, err
	}

	var pairs strings.Builder
	differs := "false"
	for i, c := range columns {
		fmt.Fprintf(&pairs, ", t.%s AS old%d, (%s)::%s AS new%d", c, i, values[c], c.TypeName, i)
		differs += fmt.Sprintf(" OR %s IS DISTINCT FROM %s", c.Comparable(fmt.Sprint("old", i)), c.Comparable(fmt.Sprint("new", i)))
	}
	tag, err := s.Exec(ctx, quote.Fill(`CREATE UNLOGGED TABLE {changes} AS SELECT * FROM (
		SELECT * FROM (SELECT t.tableoid AS rel, t.ctid AS tid, {is_new} AS is_new{pairs} FROM {table} t{joins} OFFSET 0) s
		WHERE {differs} LIMIT {limit}) s ORDER BY rel, tid`, quote.Fields{
		"changes": t.Support("changes"),
		"is_new":  t.IsNew("t"),
		"pairs":   pairs.String(),
		"table":   t,
		"joins":   joins,
		"differs": differs,
		"limit":   limit,
	}))
	return tag.RowsAffected(), err
}

// applyChanges updates all rows or none. The new rows get a subtransaction, so that IsNew can tell them from the others.
func (s *Session) applyChanges(ctx context.Context, t *Table, columns []*Column) error {
	var assignments []string
	for i, c := range columns {
		assignments = append(assignments, fmt.Sprintf("%s = c.new%d", c, i))
	}
	update := quote.Fill("UPDATE {table} t SET {assignments} FROM {changes} c WHERE t.ctid = c.tid AND t.tableoid = c.rel",
		quote.Fields{"table": t, "assignments": strings.Join(assignments, ", "), "changes": t.Support("changes")})

	if err := s.Run(ctx, "BEGIN; SET LOCAL enable_nestloop = on; SET LOCAL enable_hashjoin = off"); err != nil {
		return err
	}
	xid, err := s.NextXID(ctx)
	if err != nil {
		return err
	}
	if err := s.Runf(ctx, "%s AND NOT c.is_new; SAVEPOINT new_rows; %s AND c.is_new; COMMIT", update, update); err != nil {
		_ = s.Run(ctx, "ROLLBACK") // if the connection is lost, the next statement fails
		return err
	}
	t.updatedXID = xid
	return nil
}
