package inspect

import (
	"context"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/sql/quote"
)

// ReadCalendars finds the columns that depend on the calendar. It must run before any time is moved.
func (in Inspector) ReadCalendars(ctx context.Context) error {
	for _, t := range in.Schema.Tables {
		t.Rows = t.SourceRows
	}
	changing := dataset.Filter(in.Schema.Tables, func(t *dataset.Table) bool {
		advances := in.Options.To.After(in.Options.From) && in.changes(t)
		return t.Rows >= MinRows && (in.Options.Backdate > 0 || advances)
	})
	return in.DB.RunParallel(ctx, len(changing), in.job(changing, Inspector.readCalendar))
}

func (in Inspector) readCalendar(ctx context.Context, t *dataset.Table) error {
	return dataset.RunSteps(ctx, t, in.readDateParts, in.reportMonthStarts)
}

func (in Inspector) readDateParts(ctx context.Context, t *dataset.Table) error {
	for _, c := range dataset.Filter(t.Stored(), (*dataset.Column).IsInteger) {
		part, err := in.findDatePart(ctx, t, c)
		switch {
		case err != nil:
			return err
		case part == nil:
		case in.Schema.Secured || c.InView || !t.Updatable(c) || t.InPredicate(c):
			in.DB.Reportf(t, fidelity.CheckRule, "%s does not follow %s, because a key, policy or view may depend on it",
				c.Name, part.Source.Name)
		default:
			c.Part = part
			in.DB.Reportf(t, fidelity.CheckDerived, "%s is the %s of %s", c.Name, part.Field, part.Source.Name)
		}
	}
	return nil
}

// findDatePart returns the field that a column's name suggests and its values match best, or nil. A constant may match
// by chance, like a term of 12 months in December, unless it is a year.
func (in Inspector) findDatePart(ctx context.Context, t *dataset.Table,
	c *dataset.Column) (best *dataset.DatePart, err error) {
	bestShare := float64(MatchThreshold)
	for _, field := range []string{"year", "quarter", "month", "week", "day"} {
		if !c.NameContains(field) {
			continue
		}
		for _, source := range dataset.Filter(t.Stored(), (*dataset.Column).IsTime) {
			query := quote.Fill(`SELECT coalesce(avg(({column} = date_part('{field}', {time}))::integer), 0)::float8,
				(min({column}) < max({column})) IS TRUE FROM {sample}`,
				quote.Fields{"column": c, "field": field, "time": source, "sample": t.SmallSample()})
			var share float64
			var varies bool
			if err := in.DB.Scan(ctx, query, &share, &varies); err != nil {
				return nil, err
			}
			if share > bestShare && (varies || field == "year") {
				best = &dataset.DatePart{Field: field, Source: source}
				bestShare = share
			}
		}
	}
	return best, nil
}

// reportMonthStarts names the times that stand for months. Moving them by months would separate them from other times.
func (in Inspector) reportMonthStarts(ctx context.Context, t *dataset.Table) error {
	for _, c := range dataset.Filter(t.Stored(), (*dataset.Column).IsTime) {
		query := quote.Fill(`SELECT CASE
			WHEN EXISTS (SELECT FROM {sample} WHERE date_part('day', {column} + interval '14 hours') <> 1) THEN false
			ELSE (SELECT max({column}) > min({column}) + interval '1 day' FROM {sample}) IS TRUE END`,
			quote.Fields{"sample": t.SmallSample(), "column": c})
		var monthly bool // a local midnight is up to 14 hours before that of UTC
		if err := in.DB.Scan(ctx, query, &monthly); err != nil {
			return err
		}
		if monthly {
			in.DB.Reportf(t, fidelity.CheckRule, "%s may no longer be the first day of a month, because times move by days",
				c.Name)
		}
	}
	return nil
}
