package history

import "iter"

// Subset selects rows deterministically by some of their columns.
type Subset struct {
	Columns []string
	Keys    Keys     // the wanted keys, or nil
	Share   float64  // without Keys: fraction of rows, by a hash of Columns (empty means all)
	Seed    int64    // of that hash
	Null    []string // only rows in which one of these columns is NULL
}

// Keys yields batches of keys, each key as texts in the order of Subset.Columns. It can be read more than once. The
// reader may change a batch, but must not keep it.
type Keys = iter.Seq2[[][]string, error]
