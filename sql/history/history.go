// Package history has the words in which a database's past is asked for: positions and points in time, and relations
// as they were at one. Change capture, the shadow and the SQL engine share them. It decides nothing.
package history

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// ErrColumns ends a query that was made for other columns than a table has in the shadow.
var ErrColumns = sqlerr.New(sqlerr.ObjectNotInState, "the columns of a table have just changed on the primary").
	WithHint("Try again in a moment; foreshadow.capture_status shows the progress of capture.")

// ErrStale ends a query whose tables were stored anew after their sources were asked for. It can be made again at once.
var ErrStale = sqlerr.New(sqlerr.ObjectNotInState, "a table was changed or copied while the statement began").
	WithHint("Try again.")

// staleTries is how often a query is made at most.
const staleTries = 5

// Fresh makes and starts a query again while it ends with ErrStale.
func Fresh[T any](start func() (T, error)) (rows T, err error) {
	for range staleTries {
		if rows, err = start(); !errors.Is(err, ErrStale) {
			break
		}
	}
	return rows, err
}

// LSN is a position in the primary's write-ahead log.
type LSN uint64

// String gives PostgreSQL's form, such as 16/B374D848.
func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint32(l>>32), uint32(l)) }

// ParseLSN reads PostgreSQL's form.
func ParseLSN(s string) (LSN, error) {
	hi, lo, ok := strings.Cut(s, "/")
	h, err1 := strconv.ParseUint(hi, 16, 32)
	l, err2 := strconv.ParseUint(lo, 16, 32)
	if !ok || err1 != nil || err2 != nil || len(hi) > 8 || len(lo) > 8 {
		return 0, fmt.Errorf("invalid input syntax for type pg_lsn: %q", s)
	}
	return LSN(h<<32 | l), nil
}

// AsOf is a point in time, by the primary's clock or by a position; the zero value is now. A time may have with it the
// position of the last commit before it, so that all tables of a statement show the same one.
type AsOf struct {
	Time time.Time
	LSN  LSN
}

// Ref asks for the rows of one relation: of a captured table by its OID alone, or of a relation of schema foreshadow
// by its name alone.
type Ref struct {
	OID      uint32
	Name     string
	AsOf     AsOf
	Historic bool // with the columns of that time; otherwise with today's
	// every version that was valid at some time from Since to AsOf, with the columns of AsOf and when each was valid
	Versions bool
	Since    AsOf     // the zero value is the beginning of the history
	Only     bool     // without the rows of its partitions and child tables
	TableOID bool     // with one more column, tableoid: the table, partition or child table that has the row
	Readable []uint32 // the tables whose changes a relation of schema foreshadow may show; nil means all
	Unread   []string // columns that may have anything, or be left out, if that saves work
	Within   Within   // a relation of schema foreshadow may have anything in rows of other times
	Approver bool     // the login sees the limits of all tables, also of those that are not Readable
	// Omissions asks, instead of the rows of a relation of schema foreshadow, for a message and a hint about each kind
	// of rows that it omits.
	Omissions bool
}

// Within bounds a time by constants in DuckDB's SQL, which belong to it. An empty one is no bound.
type Within struct{ Since, Until string }

// Named asks for a table by its OID or, when that is 0, by its name in the first of some schemas that has it.
type Named struct {
	OID     uint32
	Schemas []string
	Name    string
}

// Shape is a captured table as it was at a point in time. Dropped says that the primary no longer has it. Parent is the
// partitioned table that was asked for, 0 for any other: OID and the columns are then those of one of its parts.
type Shape struct {
	OID          uint32
	Schema, Name string
	Columns      []Column
	Generated    []Generated
	Dropped      bool
	Parent       uint32
}

// Generated is a generated column of today, and since when it is computed as it is; the zero value is always. AttNum is
// 0 where it is not known.
type Generated struct {
	Name   string
	AttNum int16
	Since  AsOf
}

// Column is a column as the primary's catalog had it; AttNum is 0 where it is not known. TypeName is the type with its
// schema, "" where it is not known. The shadow has no column that is generated.
type Column struct {
	Name      string
	TypeOID   uint32
	TypMod    int32
	TypeName  string
	AttNum    int16
	Generated bool
}

// Query is one SELECT in DuckDB's dialect. Params are bound as text, $1 first. Fields are what PostgreSQL announced;
// nil lets DuckDB's types decide. Tables are loaded as temporary tables before the statement runs.
type Query struct {
	SQL      string
	Params   []*string
	Fields   []result.Field
	Tables   []result.Table
	TimeZone string
}
