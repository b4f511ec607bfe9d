package findings

import (
	"context"
	"errors"
)

// collation is a collation whose library has changed since its indexes were built.
type collation struct {
	subject
	Object, Target   string // Target is what ALTER names
	Recorded, Actual string
	Tables           []string
	Largest          float64 // the size of the largest index
	Default          bool
	Indexes          []struct {
		Name, On  string
		Exclusion bool // it cannot be rebuilt concurrently
	}
}

func checkCollations(ctx context.Context, f *finder) error {
	sources := []string{"collations_named"}
	if f.server.Major >= 15 {
		sources = append(sources, "collations_default")
	}

	var failures []error
	for _, source := range sources {
		changed, err := query[collation](ctx, f.db, script(source, "collations"))
		failures = append(failures, err)
		for _, c := range changed {
			f.add("collation_version", c, publicSubject("collation_version", c.Object, Warning))
		}
	}
	return errors.Join(failures...)
}
