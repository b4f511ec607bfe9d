package frontend

import (
	"context"

	"foreshadow/agent/database"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// findingRows is the view foreshadow.findings. Findings that are derived from a table's values follow the rules of
// foreshadow.limits_forecast. The others reveal only what every role can read in the primary's catalog and statistics.
func findingRows(ctx context.Context, d *database.Database, login engine.Login) (rows [][]any, err error) {
	maySee, err := login.MaySeeLimits(ctx)
	if err != nil {
		return nil, err
	}

	list := d.Predictor.Findings()
	var notices []*sqlerr.Error
	if list.At.IsZero() {
		notices = append(notices, sqlerr.Notice("findings have not been computed since the agent started").
			WithHint("They follow each forecast run."))
	}
	if len(list.Failed) > 0 {
		notices = append(notices, sqlerr.Notice("some checks failed, so findings or fixes are missing").
			WithHint("The agent's log has the errors."))
	}

	for _, f := range list.Findings {
		if f.Private && !maySee(f.Table) {
			about := "the values of tables that you may not read"
			if f.Table == 0 {
				about = "sessions, statements or other objects that you may not see"
			}
			notices = append(notices, sqlerr.Notice("findings about %s are omitted", about).
				WithHint("Members of the two accounts see all findings."))
			continue
		}
		f = f.Redacted(maySee)
		rows = append(rows, []any{d.Name, f.Severity, f.Kind, f.Object, timeOrNull(f.Early), timeOrNull(f.Median), f.Summary,
			f.Evidence, nullIfZero(f.Fix), list.At})
	}
	return rows, login.Notice(ctx, notices...)
}
