package seed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
)

// CheckComplete names the row that summarizes what the instance lacks. A complete instance has no such row.
const CheckComplete = "completeness"

// Omit adds a note about an object that is missing in whole or in part.
func (r *Report) Omit(object, text string) {
	r.Note(object, text)
	if object == "" {
		object = "the database's collation"
	}
	if !slices.Contains(r.omitted, object) {
		r.omitted = append(r.omitted, object)
	}
}

// omitTable adds a note about a captured table that is missing. The summary names such tables first.
func (r *Report) omitTable(name string) {
	if !slices.Contains(r.omitted, name) {
		r.omitted = slices.Insert(r.omitted, 0, name)
		r.Note(name, "not built: the table could not be restored, or the source no longer has it")
	}
}

// SummarizeOmissions adds the row CheckComplete if anything was omitted.
func (r *Report) SummarizeOmissions() {
	if len(r.omitted) == 0 {
		return
	}
	const maxNames = 5
	names := strings.Join(r.omitted[:min(maxNames, len(r.omitted))], ", ")
	if more := len(r.omitted) - maxNames; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	r.Note("", "incomplete: lacks all or part of "+names+"; see foreshadow.instance_reports")
	r.Rows[len(r.Rows)-1].Check = CheckComplete
}

// restrictSubstitutes keeps a missing type or value from revealing rows; see restrict_substitutes.sql.
func (f *finisher) restrictSubstitutes(ctx context.Context) error {
	var tables []uint32
	var columns []int32
	for _, e := range f.report.excluded {
		if e.Empty {
			e.Number = 0
		}
		tables, columns = append(tables, e.OID), append(columns, e.Number)
	}
	cause := "a type that this host lacks"
	if len(tables) > 0 {
		cause = "excluded values, or on " + cause
	}

	all, err := catalog.Rows[struct{ Object, Effect, SQL string }](ctx, f.db.admin, sqlFile("restrict_substitutes"),
		tables, columns)
	if err != nil {
		return err
	}

	for _, restriction := range all {
		if _, err := f.db.admin.Exec(ctx, restriction.SQL); err != nil {
			return err
		}
		f.report.Omit(restriction.Object, restriction.Effect+", because it depends on "+cause)
	}
	return nil
}
