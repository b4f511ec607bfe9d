package types

import "fmt"

// Column returns a column's name in DuckDB, whose names are case-insensitive. A name with capitals gets a suffix that
// encodes their positions. The result is longer than any PostgreSQL name, so it cannot collide with one.
func Column(name string) string {
	capitals := uint64(0)
	for i := range min(len(name), MaxName) {
		if name[i] >= 'A' && name[i] <= 'Z' {
			capitals |= 1 << i
		}
	}
	if capitals == 0 {
		return name
	}
	return fmt.Sprintf("%s %0*x", name, MaxName, capitals)
}

// ColumnName is the inverse of Column.
func ColumnName(column string) string {
	if len(column) > MaxName {
		return column[:len(column)-MaxName-1]
	}
	return column
}

// MaxName is the maximum length of a PostgreSQL name, in bytes.
const MaxName = 63
