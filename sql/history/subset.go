package history

// Subset selects rows deterministically by some of their columns.
type Subset struct {
	Columns []string
	Keys    string   // JSON array of wanted keys, each an array of texts in Columns order
	Share   float64  // without Keys: fraction of rows, by a hash of Columns (empty means all)
	Seed    int64    // of that hash
	Null    []string // only rows in which one of these columns is NULL
}
