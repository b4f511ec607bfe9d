package plan

import (
	"context"

	"foreshadow/agent/orchestrator/builder/masking"
)

// Replan returns the masking plan that an instance's approved mode gives for the current rules and schema.
func (m Masking) Replan(ctx context.Context, c InstanceConfig) (*masking.Plan, error) {
	approved := c.ApprovedMasking()
	return m.plan(ctx, c.Source, masking.Options{Mode: approved.Mode, Reason: approved.Reason})
}

// MaskingMethods describes the method of each masked column, by "schema.table.column".
func (c InstanceConfig) MaskingMethods() map[string]string { return decisions(c.ApprovedMasking()) }
