package risk

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// first returns the first item that passes a test.
func first[T any](items []T, is func(T) bool) (item T, ok bool) {
	if i := slices.IndexFunc(items, is); i >= 0 {
		return items[i], true
	}
	return item, false
}

// where returns the items that pass a test.
func where[T any](items []T, is func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !is(item) })
}

// collect applies f to each item. It returns nil for no items.
func collect[T, U any](items []T, f func(T) U) (out []U) {
	for _, item := range items {
		out = append(out, f(item))
	}
	return out
}

// distinct returns the strings in order, without duplicates and empty strings.
func distinct(all []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(where(all, func(s string) bool { return s != "" }))))
}

// overlap reports whether two lists have a name in common.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

func containsAll[T comparable](all, some []T) bool {
	return !slices.ContainsFunc(some, func(item T) bool { return !slices.Contains(all, item) })
}

// nodes returns the nodes of type N in a tree, parents before their children.
func nodes[N any](in proto.Message) (out []N) {
	pgquery.Each(in, func(n N) { out = append(out, n) })
	return out
}
