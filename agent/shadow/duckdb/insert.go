package duckdb

// rowGroup is the number of rows in a DuckDB row group.
const rowGroup = 122_880

// InsertSQL returns an INSERT of a query's rows, at most most, into a table with concurrent readers.
//
// DuckDB 1.5.6 shows row groups inserted in parallel as soon as the COMMIT begins, so readers would see them together
// with the rows that the transaction deletes. It inserts single-threaded if the first source is ordered and some source
// cannot be read in batches. InsertSQL adds an empty source of each kind.
func InsertSQL(table, query string, most int64) string {
	if most < rowGroup {
		return "INSERT INTO " + table + " " + query
	}
	return "INSERT INTO " + table + " SELECT * EXCLUDE (range) FROM ((FROM range(0) ORDER BY 1) UNION ALL BY NAME (" + query +
		") UNION ALL BY NAME FROM range(0))"
}
