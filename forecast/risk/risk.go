// Package risk predicts the effect of a schema change on a running database: the locks that it takes, whether it scans,
// builds indexes or rewrites on the server's version, and how long it blocks clients at a future size and load. The SQL
// engine uses it to try a script on a copy of the database, and agent/predict supplies the forecasts. The package opens
// no connections; the copy, the rows and the forecasts are arguments.
package risk

import (
	"cmp"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Lock is a PostgreSQL table lock mode, ordered by strength as in the manual ("Explicit Locking").
type Lock int

const (
	NoLock Lock = iota
	AccessShare
	RowShare
	RowExclusive
	ShareUpdateExclusive
	Share
	ShareRowExclusive
	Exclusive
	AccessExclusive
)

var lockNames = [...]string{"none", "ACCESS SHARE", "ROW SHARE", "ROW EXCLUSIVE", "SHARE UPDATE EXCLUSIVE", "SHARE",
	"SHARE ROW EXCLUSIVE", "EXCLUSIVE", "ACCESS EXCLUSIVE"}

// String returns the mode's name in LOCK TABLE.
func (l Lock) String() string { return lockNames[l] }

// ParseLock returns the mode that has a name in pg_locks, such as AccessExclusiveLock, or else NoLock.
func ParseLock(name string) Lock {
	return Lock(max(0, slices.IndexFunc(lockNames[:], func(mode string) bool {
		return strings.EqualFold(strings.ReplaceAll(mode, " ", "")+"Lock", name)
	})))
}

// BlocksReads reports whether SELECT waits for the lock.
func (l Lock) BlocksReads() bool { return l == AccessExclusive }

// BlocksWrites reports whether INSERT, UPDATE and DELETE wait for the lock.
func (l Lock) BlocksWrites() bool { return l >= Share }

// Effect is what one statement does to one relation.
type Effect struct {
	Relation  *Relation
	Lock      Lock
	Rewrite   bool // all rows and indexes are rewritten
	Copy      bool // the file is copied unchanged
	Emptied   bool // files are replaced by empty ones
	Scan      bool // every row is read under the lock
	Check     bool // the scan looks up every row in another table
	Changes   bool // every row is updated or deleted
	Builds    int  // index builds, other than those of a rewrite
	Repeats   int  // passes over the table: 2 for concurrent builds, otherwise 1
	Batched   bool // procedural code commits between the row changes
	Unplanned bool // planning is blocked, because an index is locked exclusively

	Method string // access method of a built index; one without a rate takes precedence
	Each   Work   // additional work per row, such as copies by INSERT ... SELECT
}

// rated lists the access methods that build at Rates.Index. The others are many times slower, depending on the data.
var rated = []string{"", "btree", "hash", "brin"}

// untimed returns the access method of an index build that has no rate, or "".
func (e Effect) untimed() string {
	methods := []string{e.Method}
	if e.Rewrite {
		methods = append(methods, collect(e.Relation.Indexes, Index.method)...)
	}
	method, _ := first(methods, func(m string) bool { return !slices.Contains(rated, m) })
	return method
}

// WorkKind is what a statement does to a relation's rows. Its value is shown to users.
type WorkKind string

const (
	MetadataOnly WorkKind = "metadata"
	TableRewrite WorkKind = "rewrite"
	FileCopy     WorkKind = "copy"
	NewFiles     WorkKind = "new files"
	RowChanges   WorkKind = "every row"
	IndexBuild   WorkKind = "index build"
	TableScan    WorkKind = "scan"
)

// Work returns the heaviest kind of work in the effect.
func (e Effect) Work() WorkKind {
	switch {
	case e.Rewrite:
		return TableRewrite
	case e.Copy:
		return FileCopy
	case e.Emptied:
		return NewFiles
	case e.Changes:
		return RowChanges
	case e.Builds > 0:
		return IndexBuild
	case e.Scan:
		return TableScan
	}
	return MetadataOnly
}

// BlocksReads reports whether a SELECT from the relation waits.
func (e Effect) BlocksReads() bool { return e.Lock.BlocksReads() || e.Unplanned }

// Blocks describes what the statement blocks.
func (e Effect) Blocks() string {
	switch {
	case e.BlocksReads():
		return "reads and writes"
	case e.Lock.BlocksWrites():
		return "writes"
	case e.Changes || e.Lock == RowExclusive:
		return "changes of the same rows"
	case e.Lock == ShareUpdateExclusive:
		return "other schema changes"
	}
	return "nobody"
}

// BlocksWriters reports whether clients that write to the relation wait, for its lock or for row locks.
func (e Effect) BlocksWriters() bool { return e.Lock.BlocksWrites() || e.Changes || e.Unplanned }

// merge adds the effect of another subcommand of the same statement. They share one pass over the rows.
func (e *Effect) merge(o Effect) {
	e.Lock = max(e.Lock, o.Lock)
	e.Rewrite, e.Copy, e.Emptied = e.Rewrite || o.Rewrite, e.Copy || o.Copy, e.Emptied || o.Emptied
	e.Scan, e.Check = e.Scan || o.Scan, e.Check || o.Check
	e.Changes = e.Changes || o.Changes
	e.Builds += o.Builds
	e.Repeats = max(e.Repeats, o.Repeats)
	if slices.Contains(rated, e.Method) {
		e.Method = cmp.Or(o.Method, e.Method)
	}
	e.Each = e.Each.add(o.Each)
}

// building returns the effect with the builds of some indexes added.
func (e Effect) building(indexes []Index) Effect {
	for _, i := range indexes {
		e.merge(Effect{Builds: 1, Method: i.method()})
	}
	return e
}

// Break is a change that can break clients: to a relation, one of its columns, or another named object. Certain is
// false if only some uses fail.
type Break struct {
	Relation *Relation // nil for an Object
	Column   string    // empty for the whole relation
	Omitted  string    // a newly mandatory column; affects only INSERTs that omit it
	Object   string    // kind and name, such as of a type
	How      string    // for display only: dropped, renamed, ...
	Certain  bool

	newName string // set by nameBreak
}

// nameBreak returns the break for a relation or column that is renamed, or dropped if newName is empty.
func nameBreak(r *Relation, column, newName string) Break {
	how := "dropped"
	if newName != "" {
		how = "renamed to " + newName
	}
	return Break{Relation: r, Column: column, How: how, Certain: true, newName: newName}
}

// What returns the name of the affected object.
func (b Break) What() string {
	switch {
	case b.Relation == nil:
		return b.Object
	case b.Column == "":
		return b.Relation.Name
	}
	return b.Relation.Name + "." + b.Column
}

// Step is one classified statement of a script.
type Step struct {
	Text    string
	Command string // such as ALTER TABLE
	Effects []Effect
	Breaks  []Break
	Fails   string   // why the server will reject it, or ""
	Code    string   // SQLSTATE of the rejection, if a server returned one
	Untried string   // why it could not be tried, or ""
	Safer   []string // less disruptive statements with the same result, if any
	Remedy  bool     // Safer succeeds where the statement fails
	Notes   []string
	Group   int     // transaction number; locks are held until the group ends
	Waits   bool    // waits for all older snapshots, as CONCURRENTLY does
	GivesUp float64 // lock_timeout in seconds; 0 means none

	Incomplete bool // the script omits a step that is not SQL

	Reshaped *Relation // relation whose SELECT * result changes
	Last     *Relation // relation in which Safer moves a column to the end

	droppedIndexes []uint32
	lostIndexes    []lostIndex // dropped indexes that no other index replaces
	scriptLength   int         // how many consecutive statements of Safer are the script for a type change
}

// clientEffects returns the effects on relations that clients name. An exclusive lock on an index blocks planning, and therefore
// reads of its table, regardless of the table's own lock.
func (s *Step) clientEffects() []Effect {
	out := where(s.Effects, func(e Effect) bool { return e.Relation.Table == nil })
	for _, e := range s.Effects {
		t := e.Relation.Table
		if t == nil || e.Relation.Kind == kindSequence || !e.Lock.BlocksReads() {
			continue
		}
		i := slices.IndexFunc(out, func(o Effect) bool { return o.Relation == t })
		if i < 0 {
			i, out = len(out), append(out, Effect{Relation: t, Lock: AccessShare})
		}
		out[i].Unplanned = !out[i].Lock.BlocksReads()
	}
	return out
}

// on adds an effect on relations, skipping nil ones. A relation without storage is only locked.
func (s *Step) on(e Effect, rels ...*Relation) {
	for _, r := range rels {
		if r == nil {
			continue
		}
		one := Effect{Lock: e.Lock}
		if r.stored() {
			one = e
		}
		one.Relation = r
		if i := slices.IndexFunc(s.Effects, func(o Effect) bool { return o.Relation == r }); i >= 0 {
			s.Effects[i].merge(one)
		} else {
			s.Effects = append(s.Effects, one)
		}
	}
}

// locks adds a lock on relations, skipping nil ones.
func (s *Step) locks(l Lock, rels ...*Relation) { s.on(Effect{Lock: l}, rels...) }

func (s *Step) note(text string) { s.Notes = append(s.Notes, text) }

func (s *Step) breaks(b Break) { s.Breaks = append(s.Breaks, b) }

// suggest adds statements to the safer alternative.
func (s *Step) suggest(sql ...string) { s.Safer = append(s.Safer, sql...) }

// cascades records that a dropped object has a dependent, and reports whether CASCADE drops that too. Otherwise the
// statement fails.
func (s *Step) cascades(b pg.DropBehavior, why string) bool {
	if b != pg.DropBehavior_DROP_CASCADE {
		s.Fails = why
		return false
	}
	s.note(why + ": dropped too")
	return true
}

// order puts the heaviest effect first.
func (s *Step) order() {
	slices.SortStableFunc(s.Effects, func(a, b Effect) int {
		return cmp.Or(cmp.Compare(b.weight(), a.weight()), cmp.Compare(a.Relation.Name, b.Relation.Name))
	})
}

func (e Effect) weight() int {
	w := int(e.Lock) + map[WorkKind]int{TableRewrite: 300, FileCopy: 300, IndexBuild: 200, TableScan: 100}[e.Work()]
	if e.Relation.Kind == kindIndex || e.Relation.Kind == kindPartitionedIndex {
		w -= 1000
	}
	return w
}
