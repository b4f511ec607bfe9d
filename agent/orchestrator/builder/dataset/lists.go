package dataset

import "slices"

// Filter returns the matching elements.
func Filter[T any](list []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(v T) bool { return !matches(v) })
}

// Find returns the first matching element, or nil.
func Find[T any](list []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return nil
}
