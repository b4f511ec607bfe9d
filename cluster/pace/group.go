package pace

import (
	"context"
	"fmt"
)

// RunAll runs the components until ctx is canceled. An earlier error is prefixed with the component's name.
func RunAll(ctx context.Context, parts interface{ Go(func() error) }, runs map[string]func(context.Context) error) {
	for name, run := range runs {
		parts.Go(func() error {
			if err := run(ctx); err != nil && ctx.Err() == nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}
}
