//go:build cgo

package client

import (
	"context"

	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/forecast/risk"
)

// checkBuild accepts all flags.
func (testCommand) checkBuild() error { return nil }

// checkSyntax parses the migrations without an agent.
func (testCommand) checkSyntax(_ context.Context, plan *migrations.Plan) error {
	return plan.CheckSyntax(func(script string) error {
		_, err := risk.Parse(script)
		return err
	})
}
