// Package history defines the types for querying a database's history: LSNs, points in time and historical relations.
// Change capture, the shadow and the SQL engine share them.
package history

import (
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// ErrColumns means that a query was built for different columns than the table has in the shadow.
var ErrColumns = sqlerr.New(sqlerr.ObjectNotInState, "the columns of a table have just changed on the primary").
	WithHint("Try again in a moment; foreshadow.capture_status shows the progress of capture.")

// ErrStale means that a table was replaced after its source was requested. The query can be retried immediately.
var ErrStale = sqlerr.New(sqlerr.ObjectNotInState, "a table was changed or copied while the statement began").
	WithHint("Try again.")

const staleTries = 5

// RetryStale retries start a few times while it fails with ErrStale.
func RetryStale[T any](start func() (T, error)) (rows T, err error) {
	for range staleTries {
		if rows, err = start(); !errors.Is(err, ErrStale) {
			break
		}
	}
	return rows, err
}

// LSN is a position in the primary's write-ahead log.
type LSN uint64

// String returns PostgreSQL's text form, such as 16/B374D848.
func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint32(l>>32), uint32(l)) }

// ParseLSN parses PostgreSQL's text form.
func ParseLSN(s string) (LSN, error) {
	hi, lo, ok := strings.Cut(s, "/")
	h, err1 := strconv.ParseUint(hi, 16, 32)
	l, err2 := strconv.ParseUint(lo, 16, 32)
	if !ok || err1 != nil || err2 != nil || len(hi) > 8 || len(lo) > 8 {
		return 0, fmt.Errorf("invalid input syntax for type pg_lsn: %q", s)
	}
	return LSN(h<<32 | l), nil
}

// AsOf is a point in time, given by the primary's clock or an LSN; the zero value means now. A time can also carry the
// LSN of the last commit before it, so that all tables of a statement use the same one.
type AsOf struct {
	Time time.Time
	LSN  LSN
}

// Expected describes the columns that a statement reads, as they were when its privileges were checked.
type Expected struct {
	Types   map[string]types.Class // by name
	Places  map[string]int         // by name, the index into each value of Numbers
	Numbers map[uint32][]int16     // attribute numbers, by table
}

// Contradicts reports whether a table's column has another type than expected, or is another column of the same name.
// A grant on a column that was dropped and added again must not reveal the values of the dropped one.
func (e Expected) Contradicts(table uint32, name string, number int16, class types.Class) bool {
	if want, ok := e.Types[name]; ok && want != class {
		return true
	}
	place, ok := e.Places[name]
	return ok && number != 0 && place < len(e.Numbers[table]) && e.Numbers[table][place] != number
}

// Ref requests the rows of a captured table, by OID, or of a relation of schema foreshadow, by Name.
type Ref struct {
	OID      uint32
	Name     string
	AsOf     AsOf
	Historic bool // use the columns at AsOf instead of the current ones
	// Versions selects every row version valid between Since and AsOf, with the columns at AsOf and its validity
	// period.
	Versions bool
	Since    AsOf     // zero means the beginning of the history
	Only     bool     // exclude partitions and child tables
	TableOID bool     // add a tableoid column
	Readable []uint32 // tables visible in a relation of schema foreshadow; nil means all
	Expected Expected // if the table's columns differ, the error is ErrColumns
	Unread   []string // unused columns, which may be omitted or hold any value
	Within   Within   // schema foreshadow only: rows outside it may hold any value
	Approver bool     // show the limits of all tables, even those not Readable
	// Omissions requests, instead of a foreshadow relation's rows, a message and hint for each kind of omitted rows.
	Omissions bool
	// Incomplete, if set, lets Versions span gaps in the history. It is called with the reason for each missing part.
	Incomplete func(*sqlerr.Error)
}

// Within holds inclusive time bounds as DuckDB SQL constants. An empty string means unbounded.
type Within struct{ Since, Until string }

// Named identifies a table by OID or, if that is 0, by name in the first of Schemas that has it.
type Named struct {
	OID     uint32
	Schemas []string
	Name    string
}

// Shape is a captured table's definition at a point in time. Dropped means that the primary no longer has it. If a
// partitioned table was requested, Parent is its OID, and OID and Columns are those of one partition.
type Shape struct {
	OID          uint32
	Schema, Name string
	Columns      []Column
	Generated    []Generated
	Dropped      bool
	Parent       uint32
}

// Generated is a current generated column. Since is when it got its current expression; zero means always. AttNum is 0
// if unknown.
type Generated struct {
	Name   string
	AttNum int16
	Since  AsOf
}

// Column is a column from the primary's catalog. AttNum is 0 if unknown. TypeName is schema-qualified, or "" if
// unknown. The shadow stores no generated columns.
type Column struct {
	Name      string
	TypeOID   uint32
	TypMod    int32
	TypeName  string
	AttNum    int16
	Generated bool
	Replaced  AsOf // when it took the place of a dropped column, whose values its earlier versions show
}

// Query is one SELECT in DuckDB's dialect. Params are bound as text. Fields are PostgreSQL's result columns; if nil,
// DuckDB's types apply. Tables are loaded as temporary tables before the query runs.
type Query struct {
	SQL      string
	Params   []*string
	Fields   []result.Field
	Tables   []result.Table
	Setup    []string // statements that fill temporary tables for SQL
	TimeZone string
	// ReadAhead computes many rows before the first is returned, so that the caller can still retry after an error.
	ReadAhead bool
	// Load yields further statements like those of Setup, if they are too large to be in memory together.
	Load iter.Seq2[string, error]
}
