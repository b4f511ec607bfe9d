package shadow

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// registry holds the captured tables and their definitions. Callers hold the writer lock, except to read the atomic
// fields.
type registry struct {
	log     *slog.Logger
	options *Options
	file    *dbFile
	journal *journal

	all       table.Set
	before    table.Set // the tables as committed, while a large transaction is open
	shapes    map[uint32]*table.Shapes
	newShapes [][]any // rows that the open transaction adds to table shapes
	forms     *forms
	known     map[uint32]*relationCache
	adopted   map[uint32]*change.Relation // the last relation message applied to each table
	parents   table.Parents               // the partitioned tables
	placed    table.Mark                  // when the parents of all tables were last known
	unplaced  bool                        // the last poll changed the parents of a table that is not loaded
	members   map[uint32]string           // each table's last observed Member.Key
	relabels  int                         // number of relabelings since startup

	octal           atomic.Pointer[[]string] // tables that contain invalid UTF-8
	largeValueNames atomic.Pointer[[]string] // the functions and views through which queries read large values
	copied          atomic.Uint64            // see Copied
	sourceChanges   atomic.Int64             // counts changes of any table's SELECT; see reader.checkSourcesCurrent
}

// reset forgets all tables and ends their compactions.
func (reg *registry) reset() {
	for _, t := range reg.all {
		t.EndCompaction()
	}
	reg.all, reg.shapes, reg.known = table.Set{}, map[uint32]*table.Shapes{}, map[uint32]*relationCache{}
}

// load reads the committed tables, after reset.
func (reg *registry) load() error {
	rows, err := reg.file.w.Rows("SELECT columns FROM shapes ORDER BY oid, version")
	if err != nil {
		return err
	}
	for _, r := range rows {
		var rel change.Relation
		if err := json.Unmarshal([]byte(r[0].(string)), &rel); err != nil {
			return fmt.Errorf("read shape: %w", err)
		}
		s := reg.shapesOf(rel.OID)
		*s = append(*s, rel)
		reg.forms.add(&rel, int32(len(*s)))
	}

	if rows, err = reg.file.w.Rows("SELECT state FROM tables"); err != nil {
		return err
	}
	for _, r := range rows {
		t := &table.Table{}
		if err := json.Unmarshal([]byte(r[0].(string)), t); err != nil {
			return fmt.Errorf("read table state: %w", err)
		}
		t.Shapes = reg.shapesOf(t.OID)
		reg.noteCopy(t)
		reg.all[t.OID] = t
	}

	reg.listNames()
	reg.placed, reg.parents = table.Mark{}, nil
	if _, err := reg.file.readMeta("placed", &reg.placed); err != nil {
		return err
	}
	_, err = reg.file.readMeta("parents", &reg.parents)
	return err
}

// takeOver continues with the tables that n has loaded from the reopened file.
func (reg *registry) takeOver(n *registry) {
	reg.all, reg.shapes, reg.forms, reg.known = n.all, n.shapes, n.forms, n.known
	reg.placed, reg.parents = n.placed, n.parents
}

// save writes new definitions and the states of changed tables in the open transaction.
func (reg *registry) save() error {
	if err := reg.file.w.Insert("shapes", reg.newShapes); err != nil {
		return err
	}
	reg.newShapes = nil
	var list []string
	var states [][]any
	for oid, t := range reg.all {
		if !t.Changed {
			continue
		}
		b, err := json.Marshal(t)
		if err != nil {
			return err
		}
		list, states = append(list, fmt.Sprint(oid)), append(states, []any{oid, string(b), reg.journal.pos.N + 1})
	}

	if len(list) == 0 {
		return nil
	}
	reg.journal.reserveRecord() // the states follow all journal records so far
	if err := reg.file.w.Exec("DELETE FROM tables WHERE oid IN (" + strings.Join(list, ", ") + ")"); err != nil {
		return err
	}
	return reg.file.w.Insert("tables", states)
}

// beforeCommit tells readers that the storage of some tables is about to be replaced.
func (reg *registry) beforeCommit() {
	for _, t := range reg.all {
		if t.Changed && t.SourceChanged() {
			reg.sourceChanges.Add(1) // before the commit becomes visible
			reg.noteCopy(t)
		}
	}
}

func (reg *registry) afterCommit() {
	reg.before = nil
	listed := false
	for _, t := range reg.all {
		listed = listed || t.Changed && (t.Octal || len(t.Large) > 0)
		t.Changed = false
	}
	if listed {
		reg.listNames()
	}
}

// listNames updates the lists that are read without the lock.
func (reg *registry) listNames() {
	reg.octal.Store(new(reg.all.Names(func(t *table.Table) bool { return t.Octal && t.Dropped == 0 })))
	names, large := slices.Collect(maps.Values(table.ValueFunctions)), false
	for _, t := range reg.all {
		large = large || len(t.Large) > 0
		if len(t.Large) > 0 && len(t.Gens) > 0 {
			names = append(names, t.Stored().View)
		}
	}
	if large {
		reg.largeValueNames.Store(&names)
	}
}

func (reg *registry) discard() { reg.before, reg.newShapes = nil, nil }

func (reg *registry) committed() table.Set {
	if reg.journal.open {
		return reg.before
	}
	return reg.all
}

// preserveCommitted copies the tables for readers, before a large transaction changes them.
func (reg *registry) preserveCommitted() { reg.before = reg.all.Copy() }

// register adds or replaces a table. The next commit stores it.
func (reg *registry) register(t *table.Table) {
	reg.all[t.OID] = t
	t.Changed = true
}

// forget removes a table whose whole history has expired, in the open transaction.
func (reg *registry) forget(t *table.Table, upTo history.LSN) error {
	reg.invalidateRelations()
	delete(reg.adopted, t.OID)
	if err := t.Writer(reg.file.w).Forget(upTo); err != nil {
		return err
	}
	return reg.file.w.Exec("DELETE FROM shapes WHERE oid = $1", t.OID)
}

func (reg *registry) adoptMessage(message *change.Relation) { reg.adopted[message.OID] = message }

func (reg *registry) cacheRelation(k *relationCache) { reg.known[k.message.OID] = k }

// invalidateRelations makes the stream resolve its relation messages again, after storage or labels have changed.
func (reg *registry) invalidateRelations() { clear(reg.known) }

// lose marks a table's rows as unknown until they are copied again.
func (reg *registry) lose(t *table.Table) { t.Lose(reg.journal.last(), reg.journal.polled) }

// journalLost is lose with a journal event.
func (reg *registry) journalLost(t *table.Table) error {
	reg.lose(t)
	return reg.journal.addEvent(event{Lose: &t.OID})
}

// reach returns the last commit, or a later copy or renewal.
func (reg *registry) reach() table.Mark {
	p := &reg.journal.stored
	return reg.committed().Reach(table.Mark{LSN: p.Commit, Time: p.Time}, max(p.End, reg.journal.passed))
}

// history returns the change log access that package table needs.
func (reg *registry) history() table.Log {
	read := reg.file.w.Rows
	if reg.journal.open { // the writer's connection sees uncommitted parts
		read = reg.file.read
	}
	stream := max(reg.journal.stored.End, reg.journal.passed)
	return table.Log{Read: read, Commit: reg.journal.pos.Commit, Stream: stream, End: func() history.LSN {
		return max(reg.reach().LSN, reg.journal.stored.End, reg.journal.passed)
	}}
}

// shapesOf returns all definitions of a table, which need not exist yet.
func (reg *registry) shapesOf(oid uint32) *table.Shapes {
	s := reg.shapes[oid]
	if s == nil {
		s = &table.Shapes{}
		reg.shapes[oid] = s
	}
	return s
}

func (reg *registry) newTable(oid uint32) *table.Table { return table.NewTable(oid, reg.shapesOf(oid)) }

// version returns the version number of a table definition, and records the definition if it is new.
func (reg *registry) version(rel *change.Relation) (int32, error) {
	all := reg.shapesOf(rel.OID)
	for i := len(*all) - 1; i >= 0; i-- {
		if s := &(*all)[i]; table.SameShape(s, rel) && slices.Equal(table.PrimaryKey(s), table.PrimaryKey(rel)) {
			return int32(i + 1), nil
		}
	}
	if err := reg.file.ensureBlockSize(rel); err != nil {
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
	reg.forms.add(&r, r.Version)
	reg.newShapes = append(reg.newShapes, []any{r.OID, int(r.Version), r.Schema + "." + r.Name, string(b)})
	return r.Version, reg.journal.addEvent(event{Shape: &r})
}

func (reg *registry) noteCopy(t *table.Table) {
	if t.Filter != nil {
		reg.copied.Store(max(reg.copied.Load(), uint64(t.Filter.LSN)))
	}
}

// reusesOID reports whether rel has the OID of a different, earlier table.
func (reg *registry) reusesOID(rel *change.Relation, copied, back bool) bool {
	t := reg.all[rel.OID]
	switch {
	case t == nil || t.Latest() == nil || t.Had(rel.Schema, rel.Name):
		return false
	case t.Dropped == 0:
		return back
	}
	return copied || !t.OIDReused()
}

// tableOf returns the known table, or a new unregistered one.
func (reg *registry) tableOf(oid uint32) *table.Table {
	if t := reg.all[oid]; t != nil {
		return t
	}
	return reg.newTable(oid)
}

func (reg *registry) journalAmbiguous(t *table.Table) error {
	reg.log.Warn("copying a table again because it changed while a label or name in its values was renamed", "table",
		table.QualifiedName(t.Shape()))
	return reg.journalLost(t)
}
