package engine

import (
	"context"
	"slices"

	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

var noticeHiddenTexts = sqlerr.Notice("texts of the application's statements, or their plans, are shown as NULL").
	WithHint("They require pg_read_all_stats. Members of the two accounts see normalized statements without it.")

// reportOmissions sends a notice for each reason why a relation of schema foreshadow gives an incomplete answer.
func (d *definer) reportOmissions(ctx context.Context, u rewrite.Use) error {
	var notices []*sqlerr.Error
	source := d.s.source
	if source.Omissions != nil {
		notices = source.Omissions(u.Relation.Name, d.s.login)
	}
	for i, read := range u.Read {
		if read && u.Relation.Hidden[u.Relation.Columns[i].Name] != "" {
			notices = append(notices, noticeHiddenTexts)
		}
	}
	if source.Views[u.Relation.Name] == nil {
		ref := d.rights.ref(u.Relation.Name)
		ref.Omissions, ref.Within = true, u.Within()
		stored, err := storedOmissions(ctx, source.Shadow, ref)
		if err != nil {
			return err
		}
		notices = append(notices, stored...)
	}
	return d.s.mirror.noticeOnce(ctx, notices...)
}

// storedOmissions returns notices for the rows that the shadow omits from a relation.
func storedOmissions(ctx context.Context, shadow Shadow, ref history.Ref) (notices []*sqlerr.Error, err error) {
	sql, err := shadow.Source(ctx, ref)
	if err != nil {
		return nil, err
	}
	rows, err := shadow.Query(ctx, history.Query{SQL: sql})
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for b, err := range result.Batches(ctx, rows) {
		if err != nil {
			return nil, err
		}
		for i := range b.Len {
			notices = append(notices, sqlerr.Notice("%s", b.Columns[0].Bytes[i]).WithHint("%s", b.Columns[1].Bytes[i]))
		}
	}
	return notices, nil
}

// noticeOnce queues the notices that the statement has not yet raised, unless client_min_messages excludes them.
func (b *backend) noticeOnce(ctx context.Context, notices ...*sqlerr.Error) error {
	if len(notices) == 0 {
		return nil
	}
	rows, err := b.Query(ctx, "SELECT (pg_catalog.current_setting('client_min_messages') IN ('warning', 'error'))::text")
	if err != nil || len(rows) == 1 && isTrue(rows[0][0]) {
		return err
	}
	for _, n := range notices {
		if !slices.ContainsFunc(b.notices, func(queued *sqlerr.Error) bool { return queued.Message == n.Message }) {
			b.notice(n)
		}
	}
	return nil
}
