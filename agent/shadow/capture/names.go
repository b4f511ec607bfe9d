package capture

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/quote"
)

// PostgreSQL resolves the names in a statement with the latest catalog, while rows read from the catalog are as old as
// the snapshot. A table can therefore be renamed under a running snapshot.

// currentName returns a table's quoted name. In a transaction it may be outdated, but not after a statement resolved
// the old name to another table, because locking a new table processes all catalog invalidations.
func currentName(ctx context.Context, c *pgx.Conn, oid uint32) (name string, err error) {
	if err := c.QueryRow(ctx, "SELECT $1::oid::regclass::text", oid).Scan(&name); err != nil {
		return "", fmt.Errorf("look up name of table %d: %w", oid, err)
	}
	return name, nil
}

func columnList(rel *change.Relation) []string {
	list := make([]string, len(rel.Columns))
	for i, c := range rel.Columns {
		list[i] = "t." + quote.Ident(c.Name)
	}
	return list
}

// readsColumns reports whether selecting from name reads exactly the columns of rel. They may have been renamed or
// replaced, or name may now be another table. If a column does not exist, the transaction is aborted.
func readsColumns(ctx context.Context, c *pgx.Conn, name string, rel *change.Relation) (bool, error) {
	d, err := c.PgConn().Prepare(ctx, "", "SELECT "+strings.Join(columnList(rel), ", ")+" FROM ONLY "+name+" t", nil)
	if isUndefined(err) || hasCode(err, "42703") {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return slices.EqualFunc(rel.Columns, d.Fields, func(c change.Column, f pgconn.FieldDescription) bool {
		return f.TableOID == rel.OID && f.TableAttributeNumber == uint16(c.AttNum) && f.DataTypeOID == c.TypeOID
	}), nil
}

// errRenamed means that a table or its schema was renamed during the read. ACCESS SHARE on a table does not prevent a
// rename of its schema. The read can be retried.
var errRenamed error = renamed{}

type renamed struct{}

func (renamed) Error() string { return "table or its schema was renamed during the read" }

func (renamed) Is(target error) bool { return target == ErrRetry || target == yield.ErrWaitedFor }
