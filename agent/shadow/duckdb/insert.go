package duckdb

import (
	"fmt"
	"time"
)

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

// Insert inserts rows into a table. It uses one appender, because each INSERT statement holds about 100 kB until its
// transaction ends.
func (c *Conn) Insert(table string, rows [][]any) error {
	if len(rows) == 0 {
		return nil
	}
	w, err := c.Appender(table, len(rows[0]))
	if err != nil {
		return err
	}
	defer w.Close()
	return w.AddAll(rows)
}

// AddAll adds rows and flushes them. Each value must have the memory layout of its column's type, except that an int
// also suits an INTEGER. A zero time is NULL.
func (w *Appender) AddAll(rows [][]any) error {
	for _, row := range rows {
		for col, v := range row {
			if err := w.value(col, v); err != nil {
				return err
			}
		}
		if err := w.Next(); err != nil {
			return err
		}
	}
	return w.Flush()
}

func (w *Appender) value(col int, v any) error {
	switch v := v.(type) {
	case string:
		w.Varchar(col, []byte(v))
	case []byte:
		w.Blob(col, v)
	case float64:
		Set(w, col, v)
	case int64:
		Set(w, col, v)
	case uint32:
		Set(w, col, v)
	case int:
		if w.cols[col].name == "INTEGER" {
			Set(w, col, int32(v))
		} else {
			Set(w, col, int64(v))
		}
	case time.Time:
		if v.IsZero() {
			w.Null(col)
		} else {
			Set(w, col, v.UnixMicro())
		}
	default:
		return fmt.Errorf("column %d: a value of type %T cannot be stored", col+1, v)
	}
	return nil
}
