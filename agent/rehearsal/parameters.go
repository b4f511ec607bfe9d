package rehearsal

import (
	"time"

	"foreshadow/sql/parameter"
	"foreshadow/sql/units"
)

// Choice defines a parameter that has one of the allowed values.
func Choice[T any](name string, field func(*T) *string, allowed ...string) parameter.Definition[T] {
	return parameter.Definition[T]{Name: name, Read: func(to *T, value string) error {
		return parameter.Choice(value, name, field(to), allowed...)
	}}
}

// ReadInterval parses a positive interval.
func ReadInterval(value, name string, to *time.Duration) error {
	now := time.Now()
	i, err := units.ParseInterval(value)
	if *to = i.Add(now).Sub(now); err != nil || *to <= 0 {
		return parameter.Invalid(name, value, "Give an interval such as '5 minutes'.")
	}
	return nil
}
