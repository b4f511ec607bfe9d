package capture

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
)

// Copied describes a table in the snapshot in which it is copied.
type Copied struct {
	Relation change.Relation
	Rows     int64         // an estimate; 0 if there is none
	Whole    change.Extent // the whole file
	Pages    uint32        // pages in the file
	PageSize int64         // bytes per page, including its TOAST data
	Distinct []string      // columns in which, by the statistics, nearly all values differ
	// Unplannable means that the table can be read only as a whole; see TableSnapshot.CanPlan.
	Unplannable bool
	Bounds
}

var ErrDropped = errors.New("table no longer exists")

// TableReader reads a table in one snapshot, in several sessions. Until Close it holds an ACCESS SHARE lock, which
// blocks DDL but not writes.
type TableReader struct {
	Copied
	s         *Source
	name      string          // application_name of its sessions
	held      context.Context // ends when the guard ends the read
	release   func()
	leader    *pgx.Conn   // session that holds the lock and the snapshot
	busy      sync.Mutex  // held while leader runs a COPY
	stopPings func()      // stops keepAwake
	snapshot  string      // exported for the other sessions
	rawText   atomic.Bool // read text in the server's encoding
}

// ErrRetry means that the same pages must be read again, because the primary cannot convert their text to UTF-8. The
// next read uses the server's encoding.
var ErrRetry = errors.New("primary cannot convert the table's text to UTF-8")

// Unreadable is an error on the primary caused by the table's data. Retrying would not help.
type Unreadable struct{ Reason string }

func (u *Unreadable) Error() string { return "the primary cannot read it: " + u.Reason }

// Open starts reading a table, in a slot's exported snapshot or, if that is nil or lost, in a new one. All reads fail
// with yield.ErrWaitedFor once they have blocked the application for longer than maxWait.
func (s *Source) Open(ctx context.Context, oid uint32, in *SlotSnapshot, maxWait time.Duration) (*TableReader, error) {
	if in != nil && in.lost() {
		in = nil
	}
	within, name, release := s.sessions.guard.Hold(ctx, "foreshadow copy", maxWait)
	r := &TableReader{s: s, name: name, held: within, release: release}
	var err error
	if r.leader, err = s.sessions.acquire(within, name); err == nil {
		err = r.prepare(within, oid, in)
	}
	if err == nil {
		r.stopPings = r.keepAwake(leaderIdle / 4)
		return r, nil
	}
	err = causeOf(within, err)
	r.Close()
	if in != nil && in.lost() {
		return s.Open(ctx, oid, nil, maxWait)
	}
	return nil, err
}

// Close releases the lock and the snapshot.
func (r *TableReader) Close() {
	r.release()
	if r.stopPings != nil {
		r.stopPings()
		r.stopPings = nil
	}
	if r.leader != nil {
		r.s.sessions.release(r.leader)
		r.leader = nil
	}
}

// leaderIdle is how long the primary keeps the leader's lock and snapshot if the agent hangs.
const leaderIdle = time.Minute

// keepAwake pings the leader session periodically until the returned function is called.
func (r *TableReader) keepAwake(every time.Duration) (rest func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var pinging sync.WaitGroup
	pinging.Go(func() {
		for pace.Sleep(ctx, every) {
			if r.busy.TryLock() {
				_ = r.leader.Ping(ctx) // the next read reports a lost session
				r.busy.Unlock()
			}
		}
	})
	return func() { cancel(); pinging.Wait() }
}

// Reach returns the stream LSN by which all changes that the snapshot shows have arrived.
func (r *TableReader) Reach() history.LSN { return streamEnd(r.LSN) }

// prepare locks the table before it takes the snapshot, so that no DDL comes between the two.
func (r *TableReader) prepare(ctx context.Context, oid uint32, in *SlotSnapshot) error {
	t, err := r.s.readTable(ctx, r.leader, oid)
	if err != nil {
		return err
	}
	if t == nil {
		return ErrDropped
	}
	if t.Withheld {
		return &Unreadable{Reason: WithheldReason}
	}
	if t.Excluded != "" {
		return &Unreadable{Reason: t.Excluded}
	}

	same := false
	if err = execAll(ctx, r.leader.PgConn(), beginSQL(in)); err == nil {
		same, err = r.lock(ctx, oid, t.sqlName, in)
	}
	if err != nil {
		return fmt.Errorf("prepare copy of %s: %w", t.sqlName, err)
	}
	if same {
		return nil
	}
	if _, err := r.leader.Exec(ctx, "ROLLBACK"); err != nil {
		return err
	}
	return r.prepare(ctx, oid, nil)
}

// lock locks the table and reads its definition. same is false if the snapshot is unusable: the table was created or
// rewritten later and would appear empty, or the table or its columns were renamed.
func (r *TableReader) lock(ctx context.Context, oid uint32, name string, in *SlotSnapshot) (same bool, err error) {
	sql := fmt.Sprintf("SET LOCAL lock_timeout = %d; SET LOCAL idle_in_transaction_session_timeout = %d; "+
		"LOCK TABLE ONLY %s IN ACCESS SHARE MODE", autovacuumCancelWait.Milliseconds(), leaderIdle.Milliseconds(), name)
	switch err := execAll(ctx, r.leader.PgConn(), sql); {
	case isUndefined(err):
		return false, nil
	case isLockError(err):
		return false, yield.ErrWaitedFor
	case err != nil:
		return false, err
	}
	if same, err = r.takeSnapshot(ctx, oid, in); !same || err != nil {
		return false, err
	}
	t, err := r.s.readTable(ctx, r.leader, oid)
	if t == nil || err != nil || t.Excluded != "" {
		return false, err
	}
	r.Relation = t.Relation
	if same, err = readsColumns(ctx, r.leader, name, &r.Relation); !same || err != nil {
		return false, r.classify(err, true)
	}

	plannable, err := canPlan(ctx, r.leader, name)
	r.Unplannable = !plannable
	return true, err
}

// beginSQL starts a transaction in an exported snapshot or, if in is nil, in a new one taken by its first query.
func beginSQL(in *SlotSnapshot) string {
	const begin = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"
	if in == nil {
		return begin
	}
	return begin + "; SET TRANSACTION SNAPSHOT '" + in.Name + "'"
}

//go:embed file.sql
var fileSQL string

// takeSnapshot records the snapshot's bounds and the table's file. same is false if the table was rewritten since.
func (r *TableReader) takeSnapshot(ctx context.Context, oid uint32, in *SlotSnapshot) (same bool, err error) {
	if r.Bounds, err = r.s.positions.bounds(ctx, r.leader, in); err != nil {
		return false, err
	}
	err = r.leader.QueryRow(ctx, fileSQL, oid).Scan(&same, &r.Whole.File, &r.Pages, &r.PageSize, &r.Rows, &r.Distinct)
	if errors.Is(err, pgx.ErrNoRows) && in != nil {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return same, r.leader.QueryRow(ctx, "SELECT pg_export_snapshot()").Scan(&r.snapshot)
}

// Rows receives copied rows. Binary selects the columns to send in binary format. Each is called for every row, whose
// values are valid until the next call.
type Rows struct {
	Binary  []bool
	Each    func([]change.Value) error
	rawText bool // text comes in the server's encoding
}

// Read reads the rows of some pages. Concurrent calls use a session each. If the table is Unplannable, at must be Whole,
// and all values arrive as text.
func (r *TableReader) Read(ctx context.Context, at change.Extent, rows Rows) error {
	where := " WHERE " + SetPrintingPath
	if at != r.Whole {
		where += " AND " + pageCondition(at)
	}
	return r.copyRows(ctx, where, rows)
}

// ReadKeys reads the rows with these keys from these pages. Each key is a full row of which only key columns are used.
// The table must not be Unplannable.
func (r *TableReader) ReadKeys(ctx context.Context, keys [][]change.Value, in []change.Extent, rows Rows) error {
	var names, arrays, casts, match, places []string
	for i, c := range r.Relation.Columns {
		if !c.Key {
			continue
		}
		n := len(match)
		names = append(names, fmt.Sprintf("k%d", n))
		arrays = append(arrays, arrayLiteral(keys, i))
		value, typ := "t."+quote.Ident(c.Name), c.TypeName
		if c.TypeOID >= change.FirstUserOID { // the type's = operator may be user-defined
			value, typ = "concat("+value+")", "text"
		}
		casts = append(casts, fmt.Sprintf("x.k%d::%s AS k%d", n, typ, n))
		match = append(match, fmt.Sprintf("%s = w.k%d", value, n))
	}
	for _, at := range in {
		places = append(places, pageCondition(at))
	}
	return r.copyRows(ctx, fmt.Sprintf(" JOIN (SELECT DISTINCT %s FROM unnest(%s) x (%s)) w ON %s WHERE "+SetPrintingPath+" AND (%s)",
		strings.Join(casts, ", "), strings.Join(arrays, ", "), strings.Join(names, ", "),
		strings.Join(match, " AND "), strings.Join(places, " OR ")), rows)
}

// arrayLiteral returns column n of these rows as a text array.
func arrayLiteral(keys [][]change.Value, n int) string {
	texts := make([]string, len(keys))
	for i, k := range keys {
		texts[i] = string(k[n].Text)
	}
	return quote.Literal(quote.Array(texts)) + "::text[]"
}

func pageCondition(at change.Extent) string {
	if at.To == 0 {
		return fmt.Sprintf("t.ctid >= '(%d,0)'", at.From)
	}
	return fmt.Sprintf("t.ctid >= '(%d,0)' AND t.ctid < '(%d,0)'", at.From, at.To)
}

// textInBinary lists the types whose binary format is their text.
var textInBinary = map[uint32]bool{pgtype.TextOID: true, pgtype.VarcharOID: true, pgtype.BPCharOID: true,
	pgtype.NameOID: true, pgtype.JSONOID: true}

// selectList returns the columns for a binary COPY. concat calls a type's output function, where a cast to text may
// not. Text in the server's encoding is sent as bytea, whose input function only interprets backslashes.
func (r *TableReader) selectList(rows *Rows) string {
	cols := columnList(&r.Relation)
	for i, c := range r.Relation.Columns {
		switch {
		case rows.Binary[i]:
		case rows.rawText:
			cols[i] = fmt.Sprintf(`CASE WHEN %[1]s IS DISTINCT FROM NULL `+
				`THEN replace(concat(%[1]s), E'\\', E'\\\\')::bytea END`, cols[i])
		case !textInBinary[c.TypeOID]:
			cols[i] = fmt.Sprintf("CASE WHEN %[1]s IS DISTINCT FROM NULL THEN concat(%[1]s) END", cols[i])
		}
	}
	return strings.Join(cols, ", ")
}

// copyRows copies the rows selected by the clauses in from, and converts server-encoded text to UTF-8.
func (r *TableReader) copyRows(ctx context.Context, from string, rows Rows) error {
	if len(r.Relation.Columns) == 0 {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.held, cancel)()

	if rows.rawText = r.rawText.Load(); !rows.rawText {
		return causeOf(r.held, r.copyOnSession(ctx, from, rows))
	}
	return causeOf(r.held, r.s.sessions.with(ctx, func(c *pgx.Conn) error {
		t, err := newTranslator(ctx, c)
		if err != nil {
			return err
		}
		take := rows.Each
		rows.Each = func(row []change.Value) error {
			for i := range row {
				if row[i].State == change.Set {
					if row[i].Text, err = t.text(ctx, row[i].Text); err != nil {
						return err
					}
				}
			}
			return take(row)
		}
		return r.copyOnSession(ctx, from, rows)
	}))
}

// copyOnSession uses the leader session if it is free, and otherwise another one with the same snapshot.
func (r *TableReader) copyOnSession(ctx context.Context, from string, rows Rows) error {
	if r.busy.TryLock() {
		defer r.busy.Unlock()
		return r.copyOn(ctx, r.leader, from, rows)
	}
	c, err := r.s.sessions.acquire(ctx, r.name)
	if err != nil {
		return err
	}
	defer r.s.sessions.release(c)
	if err := execAll(ctx, c.PgConn(), beginSQL(&SlotSnapshot{Name: r.snapshot})); err != nil {
		return fmt.Errorf("read %s in the same snapshot: %w", quotedName(&r.Relation), err)
	}
	return r.copyOn(ctx, c, from, rows)
}

// copyOn checks the table's current name before and after the COPY. If it changed, the rows may be another table's.
func (r *TableReader) copyOn(ctx context.Context, c *pgx.Conn, from string, rows Rows) error {
	name, err := currentName(ctx, c, r.Relation.OID)
	if err != nil {
		return err
	}
	err = inSavepoint(ctx, c, func() error {
		if r.Unplannable {
			return copyUnplanned(ctx, c, name, &r.Relation, rows)
		}
		return copyQuery(ctx, c, "SELECT "+r.selectList(&rows)+" FROM ONLY "+name+" t"+from, rows)
	})

	if now, e := currentName(ctx, c, r.Relation.OID); e == nil && now != name {
		return errRenamed
	}
	if err != nil {
		return fmt.Errorf("copy %s: %w", name, r.classify(err, rows.rawText))
	}
	return nil
}

// copyQuery reads the result of a query in binary format.
func copyQuery(ctx context.Context, c *pgx.Conn, query string, rows Rows) error {
	w := &tuples{messages: messagesOf(c.PgConn()), row: rows.Each, values: make([]change.Value, len(rows.Binary)),
		states: make([]change.State, len(rows.Binary))}
	for i, b := range rows.Binary {
		w.states[i] = change.Set
		if b {
			w.states[i] = change.Binary
		}
	}

	if _, err := c.PgConn().CopyTo(ctx, w, "COPY ("+query+" "+conninfo.Own+") TO STDOUT (FORMAT binary)"); err != nil {
		return err
	}
	_, err := c.Exec(ctx, printingEnds)
	return err
}

// inSavepoint lets the transaction keep its locks and its snapshot after an error.
func inSavepoint(ctx context.Context, c *pgx.Conn, f func() error) error {
	if _, err := c.Exec(ctx, "SAVEPOINT part"); err != nil {
		return err
	}
	if err := f(); err != nil {
		if !c.IsClosed() {
			_, _ = c.Exec(ctx, "ROLLBACK TO part")
		}
		return err
	}
	_, err := c.Exec(ctx, "RELEASE part")
	return err
}

// transientClasses are the SQLSTATE classes of errors caused by the server or other sessions, not by the data.
var transientClasses = []string{"08", "25", "40", "53", "55", "57", "58", "72"}

func isPermanent(err *pgconn.PgError) bool {
	const undefinedFile = "58P01"
	return err.Code == undefinedFile || !slices.Contains(transientClasses, err.Code[:2])
}

func (r *TableReader) classify(err error, kept bool) error {
	var pg *pgconn.PgError
	switch {
	case isEncodingError(err) && !kept:
		r.rawText.Store(true)
		return ErrRetry
	case errors.As(err, &pg) && isPermanent(pg):
		return &Unreadable{Reason: pg.Message}
	}
	return err
}
