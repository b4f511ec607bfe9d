package capture

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"github.com/jackc/pgx/v5/pgconn"
)

// TableSnapshot is one snapshot of some tables.
type TableSnapshot struct {
	Bounds
	// Reach is the stream LSN by which all changes that the snapshot shows have arrived, even on an idle primary.
	Reach    history.LSN
	Tables   []Table  // as the snapshot shows them; locked against DDL
	Locked   []uint32 // tables skipped because another session locks or alters them
	Encoding string   // the database's encoding
	conn     *pgx.Conn
}

// InSnapshot calls f with a new snapshot of some tables. It fails with context.DeadlineExceeded after hold, and with
// yield.ErrWaitedFor if it blocks the application. It uses one backend, and takes only ACCESS SHARE locks without
// waiting.
func (s *Source) InSnapshot(ctx context.Context, oids []uint32, hold time.Duration,
	f func(context.Context, *TableSnapshot) error) error {
	return s.InSlotSnapshot(ctx, nil, oids, hold, f)
}

// InSlotSnapshot is InSnapshot with a slot's exported snapshot or, if that is nil or lost, a new one.
func (s *Source) InSlotSnapshot(ctx context.Context, in *SlotSnapshot, oids []uint32, hold time.Duration,
	f func(context.Context, *TableSnapshot) error) error {
	if in != nil && in.lost() {
		in = nil
	}
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	return s.sessions.guarded(ctx, "foreshadow look", FirstWait, func(ctx context.Context, c *pgx.Conn) error {
		l := &TableSnapshot{conn: c}
		if err := s.openSnapshot(ctx, l, in, oids, hold); err != nil {
			return err
		}
		return f(ctx, l)
	})
}

// openSnapshot sets timeouts by which the server ends the transaction if the agent does not.
func (s *Source) openSnapshot(ctx context.Context, l *TableSnapshot, in *SlotSnapshot, oids []uint32,
	hold time.Duration) error {
	tables, err := s.readTables(ctx, l.conn, oids)
	if err != nil {
		return err
	}

	// A publication may have been narrowed since the caller chose the tables. They are then skipped like locked ones.
	tables = slices.DeleteFunc(tables, func(t Table) bool { return t.Withheld || t.Excluded != "" })
	if tables, err = l.lock(ctx, in, tables, hold+time.Second); err != nil {
		return err
	}
	if l.Bounds, err = s.positions.bounds(ctx, l.conn, in); err != nil {
		return err
	}
	l.Reach = streamEnd(l.LSN)
	l.Encoding = l.conn.PgConn().ParameterStatus("server_encoding")
	names := make(map[uint32]string, len(tables))
	for i := range tables {
		names[tables[i].Relation.OID] = tables[i].sqlName
	}

	if tables, err = s.readTables(ctx, l.conn, oids); err != nil {
		return err
	}
	for _, t := range tables {
		if t.sqlName != names[t.Relation.OID] || t.Excluded != "" { // the lock may be on another table of that name
			l.Locked = append(l.Locked, t.Relation.OID)
		} else {
			l.Tables = append(l.Tables, t)
		}
	}
	return nil
}

// lock starts the transaction and locks the tables before the snapshot is taken. It returns those that it could lock.
func (l *TableSnapshot) lock(ctx context.Context, in *SlotSnapshot, tables []Table, limit time.Duration) ([]Table,
	error) {
	begin := beginSQL(in) + fmt.Sprintf("; SET LOCAL lock_timeout = 100; SET LOCAL statement_timeout = %d; SET LOCAL "+
		"idle_in_transaction_session_timeout = %[1]d", limit.Milliseconds())
	for {
		if err := execAll(ctx, l.conn.PgConn(), begin); err != nil {
			return nil, fmt.Errorf("begin snapshot: %w", err)
		}
		n, err := l.lockAll(ctx, tables)
		if err == nil {
			return tables, nil
		}
		if n == len(tables) || !isUndefined(err) && !hasCode(err, "55P03") {
			return nil, fmt.Errorf("lock tables: %w", err)
		}
		tables = slices.Delete(tables, n, n+1)
		if _, err := l.conn.Exec(ctx, "ROLLBACK"); err != nil { // the error aborted the transaction, so start again
			return nil, err
		}
	}
}

// lockAll returns how many tables it locked. Unless the connection failed, an error concerns the next table, which is
// locked or no longer exists.
func (l *TableSnapshot) lockAll(ctx context.Context, tables []Table) (n int, err error) {
	var locks strings.Builder
	for i := range tables {
		if tables[i].view { // LOCK TABLE does not accept materialized views
			fmt.Fprintf(&locks, "SELECT FROM ONLY %s WHERE false; ", tables[i].sqlName)
		} else {
			fmt.Fprintf(&locks, "LOCK TABLE ONLY %s IN ACCESS SHARE MODE NOWAIT; ", tables[i].sqlName)
		}
	}
	all := l.conn.PgConn().Exec(ctx, locks.String())
	for all.NextResult() {
		if _, err := all.ResultReader().Close(); err == nil {
			n++
		}
	}
	return n, all.Close()
}

//go:embed small.sql
var smallSQL string

// Small returns the tables of at most the given size. It omits tables rewritten since the snapshot, which appear empty.
func (l *TableSnapshot) Small(ctx context.Context, bytes int64) (map[uint32]bool, error) {
	oids := make([]uint32, len(l.Tables))
	for i := range l.Tables {
		oids[i] = l.Tables[i].Relation.OID
	}
	rows, _ := l.conn.Query(ctx, smallSQL, oids, bytes)
	small := map[uint32]bool{}
	var oid uint32
	_, err := pgx.ForEachRow(rows, []any{&oid}, func() error { small[oid] = true; return nil })
	return small, err
}

// Rows runs a query in the snapshot and calls row for each row in text format. The values are valid until the next
// call. The query may use SetPrintingPath as a condition.
func (l *TableSnapshot) Rows(ctx context.Context, sql string, row func([][]byte) error) error {
	return l.rowsOf(ctx, l.Tables, sql, row)
}

// rowsOf is Rows for a query that names only the given tables.
func (l *TableSnapshot) rowsOf(ctx context.Context, tables []Table, sql string, row func([][]byte) error) error {
	rows, _ := l.conn.Query(ctx, sql+" "+conninfo.Own, pgx.QueryResultFormats{pgx.TextFormatCode})
	defer rows.Close()
	for rows.Next() {
		if err := row(rows.RawValues()); err != nil {
			return err
		}
	}
	if err := rows.Err(); err != nil {
		return err
	}
	if _, err := l.conn.Exec(ctx, printingEnds); err != nil {
		return err
	}
	return l.checkNames(ctx, tables)
}

// checkNames fails if a table has been renamed: a query with the old name may have read another table.
func (l *TableSnapshot) checkNames(ctx context.Context, tables []Table) error {
	oids, names := make([]uint32, len(tables)), make([]string, len(tables))
	for i, t := range tables {
		oids[i], names[i] = t.Relation.OID, t.sqlName
	}
	var same bool
	err := l.conn.QueryRow(ctx, "SELECT ARRAY(SELECT o::oid::regclass::text FROM unnest($1::int8[]) o) = $2::text[]",
		cachedPlan, oids, names).Scan(&same)
	if err == nil && !same {
		err = errRenamed
	}
	return err
}

// ReadTable calls row for every row of a table in text format. The values are valid until the next call.
func (l *TableSnapshot) ReadTable(ctx context.Context, t *Table, row func([]change.Value) error) error {
	switch same, err := readsColumns(ctx, l.conn, t.sqlName, &t.Relation); {
	case err != nil:
		return err
	case !same:
		return errRenamed
	}

	if !t.view && len(t.Relation.Columns) > 0 { // COPY accepts neither a materialized view nor an empty column list
		return l.copyTable(ctx, t, row)
	}

	out := make([]change.Value, len(t.Relation.Columns))
	sql := "SELECT " + strings.Join(columnList(&t.Relation), ", ") + " FROM ONLY " + t.sqlName + " t WHERE "
	if t.Populated {
		sql += SetPrintingPath
	} else {
		sql += "false" // reading an unpopulated view is an error
	}
	return l.rowsOf(ctx, []Table{*t}, sql, func(values [][]byte) error {
		for i, v := range values {
			out[i] = change.Value{Text: v, State: change.Set}
			if v == nil {
				out[i] = change.Value{}
			}
		}
		return row(out)
	})
}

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
