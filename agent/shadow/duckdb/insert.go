package duckdb

// rowGroup is how many rows DuckDB stores together.
const rowGroup = 122_880

// InsertSQL adds the rows of a SELECT, which are at most so many, to a table that others may read.
//
// DuckDB 1.5.6 takes whole row groups that it has inserted in parallel for committed from the moment at which their COMMIT
// begins: readers would see them beside the rows that the transaction deletes. It inserts on one thread where the first
// source of rows has an order and some source cannot be read in batches. Both are here, without rows.
func InsertSQL(table, query string, most int64) string {
	if most < rowGroup {
		return "INSERT INTO " + table + " " + query
	}
	return "INSERT INTO " + table + " SELECT * EXCLUDE (range) FROM ((FROM range(0) ORDER BY 1) UNION ALL BY NAME (" + query +
		") UNION ALL BY NAME FROM range(0))"
}
