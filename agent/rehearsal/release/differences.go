package release

import (
	"context"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/forecast/risk"
)

// readDifferences records how the unchanged copy differs from the primary.
func readDifferences(ctx context.Context, t *measurement) (err error) {
	if t.Differences, err = t.candidate.Differences(ctx); err != nil {
		return err
	}
	t.BuiltAt = t.candidate.BuiltAt

	parts, err := rehearsal.OwnerRows[struct{ Name, Table string }](ctx, t.candidate, sqlFile("owners"))
	t.Owners = map[string][]string{}
	for _, part := range parts {
		t.Owners[part.Name] = append(t.Owners[part.Name], part.Table)
	}
	return err
}

// compareAgain records the differences at the end of the test. A deployment may have changed the primary meanwhile, or a
// command that was meant for the copy. An error does not end the test, because its report must warn of the latter.
func compareAgain(ctx context.Context, t *measurement) {
	after, err := t.candidate.Differences(ctx)
	if err != nil {
		after = difference.Record{{Kind: difference.OutdatedSchema,
			Detail: "could not be compared with the primary at the end of the test"}}
	}
	t.DifferencesAfter = after
	t.ComparedAgain = t.candidate.Compare != nil
}

// markCatalogSteps finds the steps whose effect does not depend on the existing rows, if the instance's rows are in doubt.
// A step that cannot be classified is assumed to depend on them.
func markCatalogSteps(ctx context.Context, t *measurement) {
	if !t.TouchesIncompleteRows() {
		return
	}

	var definitions []*judge.Step
	var texts []string
	for i, s := range t.Steps {
		kind, _ := classifyStatement(s.Text)
		names := difference.NamesIn(s.Text)
		runsQuery := names.HasAny("do", "call", "select") && !names.HasAny("view", "function", "procedure", "policy")
		switch {
		case kind == schemaChange && !runsQuery && !names["materialized"]:
			definitions = append(definitions, &t.Steps[i])
			texts = append(texts, s.Text)
		case kind != schemaChange:
			t.Steps[i].IgnoresRows = !names.HasAny("select", "update", "delete", "merge", "call")
		}
	}

	classified, checks, err := t.classify(ctx, strings.Join(texts, "\n;\n"))
	if err != nil {
		return
	}
	var usingRows []string
	for _, c := range classified {
		readsTable := slices.ContainsFunc(c.Effects, func(e risk.Effect) bool { return e.Work() != risk.MetadataOnly })
		if readsTable || slices.Contains([]string{"UPDATE", "DELETE", "MERGE"}, c.Command) {
			usingRows = append(usingRows, c.Text)
		}
	}
	for _, c := range checks {
		if !c.IsCast { // its effects tell whether it reads the rows
			usingRows = append(usingRows, c.Statement)
		}
	}

	for _, s := range definitions {
		s.IgnoresRows = !slices.ContainsFunc(usingRows, func(text string) bool { return strings.Contains(s.Text, text) })
	}
}
