package shadow

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/measurements"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// state is the writer's view of the change log, the tables, their pending changes and the position. mu guards it.
// Statements read through separate connections and see only committed data.
type state struct {
	log      *slog.Logger
	options  Options
	db       atomic.Pointer[duckdb.DB] // replaced when the file is reopened
	archive  *archive.Archive
	measured *measurements.Journal
	memory   float64 // DuckDB's memory limit in bytes
	block    int64   // the file's block size in bytes

	moving         sync.Mutex // held while offloading history; taken before mu
	turn           sync.Mutex // see inTurn; taken before mu
	mu             lock
	w              *duckdb.Conn
	out            *writer              // recreated after a rollback
	values         *archive.ValueWriter // large values of the open transaction
	open           bool                 // a large transaction is partly appended
	partsLost      bool                 // its parts were lost; Append fails until Abort
	replaying      bool                 // rebuilding from the segments
	pos            position
	stored         position    // as committed
	passed         history.LSN // see Passed
	lastCommitAt   time.Time   // when the last transaction arrived, or the process started
	events         int64       // record number of the last event
	queuedEvents   []record    // events of the open transaction
	shaped         [][]any     // rows that the open transaction adds to table shapes
	journalDeleted int64       // journal records up to this number are deleted
	tables         table.Set
	before         table.Set // the tables as committed, while a large transaction is open
	shapes         map[uint32]*table.Shapes
	forms          *forms
	known          map[uint32]*relationCache
	adopted        map[uint32]*change.Relation // the last relation message applied to each table
	old            oldTexts
	relabels       int               // number of relabelings since startup
	placed         table.Mark        // when the parents of all tables were last known
	polled         table.Mark        // when the catalog was last seen unchanged
	parents        table.Parents     // the partitioned tables
	members        map[uint32]string // each table's last observed Member.Key

	pending           map[uint32]*table.Pending
	pendingCount      int
	pendingBytes      int
	spare             [][]table.Entry      // empty slices for reuse
	asked             map[uint32]time.Time // when a statement last resolved each table
	mergeTook         time.Duration
	mergeEach         time.Duration // per change
	mergedAt          time.Time
	compactTook       time.Duration
	compactedAt       time.Time
	checkpointChecked int64 // stored.N at the last successful relieve

	gaps            atomic.Pointer[Gaps]
	octal           atomic.Pointer[[]string] // tables that contain invalid UTF-8
	largeValueNames atomic.Pointer[[]string] // see listLargeValueNames
	copied          atomic.Uint64            // see Copied
	sourceChanges   atomic.Int64             // counts changes of any table's SELECT; see reader.fresh
	lastAsked       atomic.Int64             // Unix nanoseconds
	kick            chan struct{}            // wakes the background merge
}

func newState(o Options) *state {
	return &state{log: o.Log, options: o, lastCommitAt: time.Now(), members: map[uint32]string{}, asked: map[uint32]time.Time{},
		adopted: map[uint32]*change.Relation{},
		forms:   &forms{all: map[shapeKey]*form{}},
		kick:    make(chan struct{}, 1)}
}

// CatalogPolled records a time at which the catalog was certainly still unchanged.
func (d stream) CatalogPolled(m table.Mark) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if m.After(d.polled) {
		d.polled = m
	}
}

func (d *state) committed() table.Set {
	if d.open {
		return d.before
	}
	return d.tables
}

func (d *state) last() table.Mark { return table.Mark{LSN: d.pos.Commit, Time: d.pos.Time} }

// lose marks a table's rows as unknown until they are copied again.
func (d *state) lose(t *table.Table) { t.Lose(d.last(), d.polled) }

// journalLost is lose with a journal event.
func (d *state) journalLost(t *table.Table) error {
	d.lose(t)
	return d.addEvent(event{Lose: &t.OID})
}

// reach returns the last commit, or a later copy or renewal.
func (d *state) reach() table.Mark {
	return d.committed().Reach(table.Mark{LSN: d.stored.Commit, Time: d.stored.Time}, max(d.stored.End, d.passed))
}

// history returns the change log access that package table needs.
func (d *state) history() table.Log {
	read := d.w.Rows
	if d.open { // the writer's connection sees uncommitted parts
		read = d.read
	}
	return table.Log{Read: read, Commit: d.pos.Commit, End: func() history.LSN {
		return max(d.reach().LSN, d.stored.End, d.passed)
	}}
}

// shapesOf returns all definitions of a table, which need not exist yet.
func (d *state) shapesOf(oid uint32) *table.Shapes {
	s := d.shapes[oid]
	if s == nil {
		s = &table.Shapes{}
		d.shapes[oid] = s
	}
	return s
}

func (d *state) newTable(oid uint32) *table.Table { return table.NewTable(oid, d.shapesOf(oid)) }

// reload reads the committed state, at startup and after a rollback.
func (d *state) reload() error {
	for _, t := range d.tables {
		t.EndCompaction()
	}
	d.tables, d.shapes = table.Set{}, map[uint32]*table.Shapes{}
	d.known, d.pending = map[uint32]*relationCache{}, map[uint32]*table.Pending{}
	d.pendingCount, d.pendingBytes = 0, 0
	p, err := archived{d}.Place(d.w, 0)
	if err != nil {
		return err
	}
	rows, err := d.w.Rows("SELECT folded_lsn, folded_n FROM position")
	if err != nil {
		return err
	}
	d.pos = position{Place: p, merged: lsn(rows[0][0]), mergedN: rows[0][1].(int64)}
	d.stored = d.pos
	if p.Looked.LSN > d.polled.LSN {
		d.polled = p.Looked
	}
	if d.events, _, err = duckdb.One[int64](d.w, "SELECT max(n) FROM journal"); err != nil {
		return err
	}
	if rows, err = d.w.Rows("SELECT columns FROM shapes ORDER BY oid, version"); err != nil {
		return err
	}
	for _, r := range rows {
		var rel change.Relation
		if err := json.Unmarshal([]byte(r[0].(string)), &rel); err != nil {
			return fmt.Errorf("read shape: %w", err)
		}
		s := d.shapesOf(rel.OID)
		*s = append(*s, rel)
		d.forms.add(&rel, int32(len(*s)))
	}
	if rows, err = d.w.Rows("SELECT state FROM tables"); err != nil {
		return err
	}
	octal, large := false, false
	for _, r := range rows {
		t := &table.Table{}
		if err := json.Unmarshal([]byte(r[0].(string)), t); err != nil {
			return fmt.Errorf("read table state: %w", err)
		}
		t.Shapes = d.shapesOf(t.OID)
		d.noteCopy(t)
		d.tables[t.OID], octal, large = t, octal || t.Octal, large || len(t.Large) > 0
	}
	if large {
		d.listLargeValueNames()
	}
	if octal {
		d.listOctal()
	}
	if err := d.readOld(); err != nil {
		return err
	}
	if err := d.countGaps(); err != nil {
		return err
	}
	d.placed = table.Mark{}
	if _, err := d.readMeta("placed", &d.placed); err != nil {
		return err
	}
	d.parents = nil
	if _, err := d.readMeta("parents", &d.parents); err != nil {
		return err
	}
	return d.readPending()
}

// readMeta decodes the JSON stored under key into to, and returns its text, or "" if the key is missing.
func (d *state) readMeta(key string, to any) (text string, err error) {
	text, ok, err := duckdb.One[string](d.w, "SELECT value FROM meta WHERE key = $1", key)
	if err == nil && ok {
		err = json.Unmarshal([]byte(text), to)
	}
	if err != nil {
		return "", fmt.Errorf("read %s: %w", key, err)
	}
	return text, nil
}

func lsn(v any) history.LSN { n, _ := v.(int64); return history.LSN(n) }

// save writes the position and the states of changed tables in the open transaction.
func (d *state) save() error {
	if err := d.keepValues(d.values); err != nil {
		return err
	}
	d.values = nil
	if err := d.writeEvents(); err != nil {
		return err
	}
	if err := d.w.Insert("shapes", []string{"UINTEGER", "INTEGER", "VARCHAR", "VARCHAR"}, d.shaped); err != nil {
		return err
	}
	d.shaped = nil
	var list []string
	var states [][]any
	for oid, t := range d.tables {
		if !t.Changed {
			continue
		}
		b, err := json.Marshal(t)
		if err != nil {
			return err
		}
		list, states = append(list, fmt.Sprint(oid)), append(states, []any{oid, string(b), d.pos.N + 1})
	}
	if len(list) > 0 {
		d.pos.N++ // the states follow all journal records so far
		if err := d.w.Exec("DELETE FROM tables WHERE oid IN (" + strings.Join(list, ", ") + ")"); err != nil {
			return err
		}
		if err := d.w.Insert("tables", []string{"UINTEGER", "VARCHAR", "BIGINT"}, states); err != nil {
			return err
		}
	}
	p := d.pos
	return d.w.Exec("UPDATE position SET commit_lsn = $1, end_lsn = $2, commit_time = $3, folded_lsn = $4, changes = "+
		"$5, transactions = $6, looked_lsn = $7, looked_time = $8, n = $9, folded_n = $10, proof_lsn = $11",
		uint64(p.Commit), uint64(p.End), p.Time, uint64(p.merged), p.Changes, p.Transactions, uint64(d.polled.LSN),
		d.polled.Time, p.N, p.mergedN, uint64(p.Proof))
}

// transact runs f in a new writer transaction, or in the open one. An error rolls back a new transaction, including the
// state in memory.
func (d *state) transact(f func() error) error {
	if d.open {
		return f()
	}
	if err := d.w.Begin(); err != nil {
		return err
	}
	err := f()
	if err == nil {
		err = d.save()
	}
	if err != nil {
		d.rollback()
		return err
	}
	return d.commit()
}

// compute records a table's generated columns from the catalog when nothing else has changed.
func (d *state) compute(t *table.Table, all []change.Generated, at table.Mark) error {
	if !t.Compute(all, at) {
		return nil
	}
	return d.transact(func() error { return nil })
}

func (d *state) transactMerged(f func() error) error {
	if err := d.mergeAll(); err != nil {
		return err
	}
	return d.transact(f)
}

// commit commits the writer's transaction. After an error, only reopening the file reveals whether it is durable.
func (d *state) commit() error {
	for _, t := range d.tables {
		if t.Changed && t.SourceChanged() {
			d.sourceChanges.Add(1) // before the commit becomes visible
			d.noteCopy(t)
		}
	}
	if err := d.w.Commit(); err != nil {
		d.db.Load().Invalidate()
		d.rollback()
		return err
	}
	d.open, d.before, d.stored = false, nil, d.pos
	octal, large := false, false
	for _, t := range d.tables {
		octal, large = octal || t.Changed && t.Octal, large || t.Changed && len(t.Large) > 0
		t.Changed = false
	}
	if large {
		d.listLargeValueNames()
	}
	if octal {
		d.listOctal()
	}
	return nil
}

func (d *state) rollback() {
	d.out.close()
	d.values.Abort()
	d.out, d.values, d.queuedEvents, d.shaped = nil, nil, nil, nil
	d.open, d.before = false, nil
	if err := d.w.Rollback(); err != nil {
		d.log.Debug("rolling back", "error", err)
	}
	if d.db.Load().Invalid() {
		return // reopen reads the state
	}
	if err := d.reload(); err != nil {
		d.db.Load().Invalidate()
		d.log.Error("could not read the shadow's state after a rollback", "error", err)
	}
}

// version returns the version number of a table definition, and records the definition if it is new.
func (d *state) version(rel *change.Relation) (int32, error) {
	all := d.shapesOf(rel.OID)
	for i := len(*all) - 1; i >= 0; i-- {
		if s := &(*all)[i]; table.SameShape(s, rel) && slices.Equal(table.PrimaryKey(s), table.PrimaryKey(rel)) {
			return int32(i + 1), nil
		}
	}
	if err := d.ensureBlockSize(rel); err != nil {
		return 0, err
	}
	r := *rel
	r.Columns = slices.Clone(rel.Columns)
	r.Version, r.Later = int32(len(*all)+1), nil
	b, err := json.Marshal(r)
	if err != nil {
		return 0, err
	}
	*all = append(*all, r)
	d.forms.add(&r, r.Version)
	d.shaped = append(d.shaped, []any{r.OID, int(r.Version), r.Schema + "." + r.Name, string(b)})
	return r.Version, d.addEvent(event{Shape: &r})
}

func noteOctal(t *table.Table) {
	if !t.Octal {
		t.Octal, t.Changed = true, true
	}
}

// Octal lists the tables that contain invalid UTF-8. Such bytes are preserved and shown as octal escapes.
func (d *state) Octal() []string {
	if names := d.octal.Load(); names != nil {
		return *names
	}
	return nil
}

// LostValues lists the large-value files that are partly or wholly unreadable.
func (d *state) LostValues() (names []string) {
	for _, f := range d.archive.Values().Lost() {
		names = append(names, f.Name)
	}
	return names
}

// escapeInvalidUTF8 escapes invalid UTF-8 in JSON strings, as the tables do. Such bytes can come from a "char" before PostgreSQL 16
// or from an SQL_ASCII database.
func escapeInvalidUTF8(b []byte) []byte {
	if utf8.Valid(b) {
		return b
	}
	return duckdb.Octal(b, `\\`)
}

func (d *state) listOctal() {
	names := d.tables.Names(func(t *table.Table) bool { return t.Octal && t.Dropped == 0 })
	d.octal.Store(&names)
}
