package release

import (
	"context"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/release/judge"
)

// readDifferences records how the unchanged copy differs from the primary.
func readDifferences(ctx context.Context, t *measurement) (err error) {
	if t.Differences, err = t.candidate.Differences(ctx); err != nil {
		return err
	}
	t.BuiltAt = t.candidate.BuiltAt

	t.Owners, err = readOwners(ctx, t)
	return err
}

func readOwners(ctx context.Context, t *measurement) (judge.Owners, error) {
	parts, err := rehearsal.OwnerRows[struct{ Name, Table string }](ctx, t.candidate, sqlFile("owners"))
	owners := judge.Owners{}
	for _, part := range parts {
		owners[part.Name] = append(owners[part.Name], part.Table)
	}
	return owners, err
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
