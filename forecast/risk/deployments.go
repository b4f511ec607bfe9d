package risk

import (
	"fmt"
	"strings"
)

// replacementSteps returns the deployments that move the application from a column or table to another one, without losing a write.
func replacementSteps(old, replacement string) []string {
	return []string{
		fmt.Sprintf("deployment 1, migration: add %s, with a trigger that keeps it consistent with %s, and fill it in batches",
			replacement, old),
		fmt.Sprintf("deployment 2, application: use %s instead of %s", replacement, old),
		fmt.Sprintf("deployment 3, migration: once no process of the old version remains, drop the trigger and %s", old),
	}
}

// withSteps appends steps to the reason why a statement is not rewritten. Each has its own line.
func withSteps(reason string, steps []string) string {
	return reason + "\n" + strings.Join(steps, "\n")
}
