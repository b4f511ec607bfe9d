package engine

import (
	"context"
	"slices"

	"foreshadow/sql/history"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/session"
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
		sql, err := source.Shadow.Source(ctx, ref)
		if err != nil {
			return err
		}
		omitted, err := queryShadow(ctx, source.Shadow, history.Query{SQL: sql})
		if err != nil {
			return err
		}
		for _, row := range omitted {
			notices = append(notices, sqlerr.Notice("%s", text(row[0])).WithHint("%s", text(row[1])))
		}
	}
	return d.s.mirror.noticeOnce(ctx, notices...)
}

// noticeOnce queues the notices that the statement has not yet raised, unless client_min_messages excludes them.
func (b *backend) noticeOnce(ctx context.Context, notices ...*sqlerr.Error) error {
	if len(notices) == 0 {
		return nil
	}
	if quiet, err := b.excludesNotices(ctx); err != nil || quiet {
		return err
	}
	for _, n := range notices {
		b.queueOnce(n)
	}
	return nil
}

// warnOnce queues an error as a warning, unless the statement has already raised it.
func (b *backend) warnOnce(reason *sqlerr.Error) {
	warning := *reason
	warning.Severity, warning.Code = "WARNING", "01000"
	b.queueOnce(&warning)
}

func (b *backend) queueOnce(n *sqlerr.Error) {
	if !slices.ContainsFunc(b.notices, func(queued *sqlerr.Error) bool { return queued.Message == n.Message }) {
		b.notice(n)
	}
}

func (b *backend) excludesNotices(ctx context.Context) (bool, error) {
	quiet, err := b.value(ctx, "SELECT (pg_catalog.current_setting('client_min_messages') IN ('warning', 'error'))::text")
	return isTrue(quiet), err
}

// filterProgress returns a context that discards progress messages, unless client_min_messages allows notices.
func (b *backend) filterProgress(ctx context.Context) context.Context {
	if quiet, err := b.excludesNotices(ctx); err == nil && quiet {
		return session.WithProgress(ctx, func(string) {})
	}
	return ctx
}
