package predict

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/hazard"
	"foreshadow/sql/parse"
)

// schemaEvents returns all known schema changes, oldest first, under the current table names, and the time from which
// the list is complete. It first stores the changes captured since the last run, so that they outlive the change log.
func (r *reader) schemaEvents(ctx context.Context) ([]forecast.SchemaEvent, time.Time, error) {
	from, captured, err := r.o.Store.ShapeChanges(ctx)
	if err != nil {
		return nil, from, fmt.Errorf("read changes of shapes: %w", err)
	}

	statements, err := r.o.Store.SchemaStatements(ctx, r.lastStatement)
	if err != nil {
		return nil, from, fmt.Errorf("read captured DDL: %w", err)
	}
	if _, err := r.o.Store.AppendSchemaEvents(ctx, append(captured, statementEvents(statements)...)); err != nil {
		return nil, from, err
	}
	if n := len(statements); n > 0 {
		r.lastStatement = statements[n-1].At
	}

	events, err := r.o.Store.SchemaEvents(ctx)
	if err != nil {
		return nil, from, fmt.Errorf("read schema events: %w", err)
	}
	if len(events) > 0 && (from.IsZero() || events[0].At.Before(from)) {
		from = events[0].At
	}
	return currentEvents(events), from, nil
}

// statementEvents parses the statements from the event trigger. A multi-statement text arrives once per statement, but
// is counted once per transaction.
func statementEvents(statements []change.Statement) []forecast.SchemaEvent {
	seen := map[string]bool{}
	var out []forecast.SchemaEvent
	for _, s := range statements {
		once := fmt.Sprint(s.XID, " ", s.Text)
		if seen[once] {
			continue
		}
		seen[once] = true
		changes, err := parse.SchemaChanges(s.Text)
		if err != nil {
			continue // newer syntax; column changes still show in the table shapes
		}

		for _, c := range changes {
			e := forecast.SchemaEvent{At: s.At, Relation: qualified(c.Schema, c.Table, &s), Kind: c.Kind,
				Object: c.Object, Source: "captured"}
			if e.Kind == "rename_table" && !strings.Contains(e.Object, ".") {
				schema, _, _ := strings.Cut(e.Relation, ".")
				e.Object = schema + "." + e.Object
			}
			out = append(out, e)
		}
	}
	return out
}

// qualified returns a table's schema-qualified name. For an unqualified name, the schema comes from the changed objects
// or the search path.
func qualified(schema, table string, s *change.Statement) string {
	if schema != "" {
		return schema + "." + table
	}
	for _, o := range s.Objects {
		if of, name, ok := strings.Cut(o, "."); ok && strings.Trim(name, `"`) == table {
			return strings.Trim(of, `"`) + "." + table
		}
	}
	for _, of := range strings.Split(s.Path, ",") {
		if of = strings.Trim(strings.TrimSpace(of), `"`); of != "" && of != "$user" {
			return of + "." + table
		}
	}
	return "public." + table
}

// deployDelay is the maximum time between writing and running a migration. An imported event with a captured match
// within this time is a duplicate.
const deployDelay = 30 * day

// currentEvents applies the current table names to events and removes duplicates. The event trigger, the table shapes
// and an import can all report the same change.
func currentEvents(events []forecast.SchemaEvent) []forecast.SchemaEvent {
	out := slices.Clone(events)
	for i, e := range events {
		if e.Kind != "rename_table" {
			continue
		}
		for k := range out {
			// The events of one transaction arrive in any order.
			together := out[k].At.Equal(e.At) && out[k].Kind != hazard.CreateTable
			if out[k].Relation == e.Object && (k < i || together) {
				out[k].Relation = e.Relation
			}
		}
	}

	type same struct{ relation, kind, object string }
	captured, last := map[same][]time.Time{}, map[same]time.Time{}
	for _, e := range out {
		if e.Source == "captured" {
			key := same{e.Relation, e.Kind, e.Object}
			captured[key] = append(captured[key], e.At)
		}
	}

	return slices.DeleteFunc(out, func(e forecast.SchemaEvent) bool {
		key := same{e.Relation, e.Kind, e.Object}
		if e.Source == "imported" {
			return slices.ContainsFunc(captured[key], func(at time.Time) bool { return at.Sub(e.At).Abs() < deployDelay })
		}
		before, again := last[key]
		last[key] = e.At
		return again && e.At.Sub(before) < day
	})
}

// schemaChanges returns the expected schema changes, with their probability within a time span and their dates up to a
// horizon. It includes changes that a limit will force.
func (in *inputs) schemaChanges(within, horizon time.Duration, limits []forecast.Limit) []forecast.SchemaChange {
	var tables []hazard.Table
	for _, t := range in.volumes.tables {
		known := hazard.Table{Name: t.relation}
		if t.hasHistory() {
			known.Since = t.history.Start
		}
		tables = append(tables, known)
	}
	if len(tables) == 0 {
		return nil
	}

	out := hazard.Forecast(in.schema, hazard.Options{At: in.samples.at, From: in.watched, Within: within, Horizon: horizon,
		Tables: tables})
	for _, l := range limits {
		what, ok := remedies[l.Kind]
		if !ok || l.P10.IsZero() {
			continue
		}
		relation := l.Object[:max(strings.LastIndexByte(l.Object, '.'), 0)]
		if t := in.volumes.tableOf(l.Object); t != nil {
			relation = t.relation
		}

		forced := forecast.SchemaChange{Relation: relation, What: what, Within: within,
			Probability: probabilityBy(l, in.samples.at, in.samples.at.Add(within)),
			P10:         l.P10, P50: l.P50, P90: l.P90, Basis: l.Basis,
			Because: fmt.Sprintf("%s of %s is reached", l.Kind, l.Object)} // omits values, which not every login may read
		i := slices.IndexFunc(out, func(c forecast.SchemaChange) bool {
			return c.Relation == relation && c.What == hazard.AnyChange
		})
		if i >= 0 {
			out[i] = combineChanges(out[i], forced)
		}
		out = append(out, forced)
	}
	slices.SortStableFunc(out, func(a, b forecast.SchemaChange) int { return cmp.Compare(b.Probability, a.Probability) })
	return out
}

// remedies maps limit kinds to the schema change that they force.
var remedies = map[string]string{
	"integer_key": "alter_type", "integer_range": "alter_type", "numeric_range": "alter_type",
	"text_length": "alter_type", "check_bound": "drop_constraint", "partition_range": "add_partition",
}

// combineChanges combines a forced change with the forecast of a table's next change of any kind.
func combineChanges(next, forced forecast.SchemaChange) forecast.SchemaChange {
	sooner := func(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, forecast.CompareDates) }
	next.Probability = 1 - (1-next.Probability)*(1-forced.Probability)
	next.P10, next.P50, next.P90 = sooner(next.P10, forced.P10), sooner(next.P50, forced.P50), sooner(next.P90, forced.P90)
	next.Because += "; " + forced.Because
	return next
}

// probabilityBy returns the probability that a limit is reached by a time, interpolated between its quantile dates. After
// P90, the remaining probability halves with each interval of P90 - P50.
func probabilityBy(l forecast.Limit, now, by time.Time) float64 {
	from, p := now, 0.0
	for _, q := range []struct {
		at time.Time
		p  float64
	}{{l.P10, 0.1}, {l.P50, 0.5}, {l.P90, 0.9}} {
		switch {
		case q.at.IsZero():
			return p
		case by.Before(q.at):
			return p + (q.p-p)*float64(by.Sub(from))/float64(q.at.Sub(from))
		}
		from, p = q.at, q.p
	}
	if spread := l.P90.Sub(l.P50); spread > 0 {
		return 1 - (1-p)*math.Exp2(-float64(by.Sub(from))/float64(spread))
	}
	return 1
}
