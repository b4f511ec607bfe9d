//go:build !linux

package migrator

import (
	"context"

	"foreshadow/sql/sqlerr"
)

var errNoIsolation = sqlerr.New(sqlerr.FeatureNotSupported, "--isolate needs Linux, so the command was not run").
	WithHint("Run the test on Linux. Without --isolate, the command can reach the database in its own settings file.")

func checkIsolation(context.Context) error { return errNoIsolation }

func (Command) runIsolated(context.Context, *proxy) (int, error) { return 0, errNoIsolation }

// ExecIsolated fails, because only Linux has network namespaces.
func ExecIsolated([]string) error { return errNoIsolation }
