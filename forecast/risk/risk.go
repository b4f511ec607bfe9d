// Package risk tells what a schema change does to a running database before it is run: which locks it takes on which
// relations, whether it scans, builds indexes or rewrites, by the server's version, and how long that holds clients up
// at a size and a load to come. The SQL engine runs the script with it on a copy of the database, agent/predict adds
// the forecasts. The copy, the rows and all forecasts are arguments; it opens no connection.
package risk

import (
	"cmp"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
)

// Lock is a mode of PostgreSQL's table locks, in the order of the manual ("Explicit Locking"): a later one conflicts
// with more.
type Lock int

// The modes.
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

// String is the mode as LOCK TABLE spells it.
func (l Lock) String() string { return lockNames[l] }

// BlocksReads says whether a SELECT waits for the lock.
func (l Lock) BlocksReads() bool { return l == AccessExclusive }

// BlocksWrites says whether INSERT, UPDATE and DELETE wait for the lock.
func (l Lock) BlocksWrites() bool { return l >= Share }

// Blocks says in words whom the lock holds up.
func (l Lock) Blocks() string {
	switch {
	case l.BlocksReads():
		return "reads and writes"
	case l.BlocksWrites():
		return "writes"
	case l == ShareUpdateExclusive:
		return "other schema changes"
	case l == RowExclusive:
		return "changes of the same rows"
	}
	return "nobody"
}

// Effect is what one statement does to one relation.
type Effect struct {
	Relation  *Relation
	Lock      Lock
	Rewrite   bool // every row and every index is written anew
	Copy      bool // its own file is copied as it is
	Fresh     bool // files are replaced by empty ones
	Scan      bool // every row is read under the lock
	Check     bool // the scan looks every row up in another table
	Changes   bool // every row is changed by itself
	Builds    int  // indexes that are built from all rows, besides those of a rewrite
	Repeats   int  // passes over the table: 2 for what is done concurrently, otherwise 1
	Batched   bool // the rows are changed by code that commits in between
	Unplanned bool // no statement that uses it can be planned, because an index of it is locked exclusively

	Method string // access method of an index that is built; of several, one without a rate
	Each   Work   // what is done for each of its rows besides, as for the copies that INSERT ... SELECT makes
}

// rated are the access methods whose indexes are built at the rate of Rates.Index. The others take many times longer,
// by what they index.
var rated = []string{"", "btree", "hash", "brin"}

// untimed is the access method of an index whose build has no rate; empty without one.
func (e Effect) untimed() string {
	methods := []string{e.Method}
	if e.Rewrite {
		for _, i := range e.Relation.Indexes {
			methods = append(methods, i.method())
		}
	}
	method, _ := first(methods, func(m string) bool { return !slices.Contains(rated, m) })
	return method
}

// Work says in words what is done to the relation's rows.
func (e Effect) Work() string {
	switch {
	case e.Rewrite:
		return "rewrite"
	case e.Copy:
		return "copy"
	case e.Fresh:
		return "new files"
	case e.Changes:
		return "every row"
	case e.Builds > 0:
		return "index build"
	case e.Scan:
		return "scan"
	}
	return "metadata"
}

// BlocksReads says whether a SELECT from the relation waits.
func (e Effect) BlocksReads() bool { return e.Lock.BlocksReads() || e.Unplanned }

// Blocks says in words whom the statement holds up.
func (e Effect) Blocks() string {
	switch {
	case e.Unplanned:
		return AccessExclusive.Blocks()
	case e.Changes && !e.Lock.BlocksWrites():
		return RowExclusive.Blocks()
	}
	return e.Lock.Blocks()
}

// Stops says whether clients that change rows of the relation wait: for its lock, or for the rows themselves.
func (e Effect) Stops() bool { return e.Lock.BlocksWrites() || e.Changes || e.Unplanned }

// merge adds what another subcommand of the same statement does: one pass over the rows serves them all.
func (e *Effect) merge(o Effect) {
	e.Lock = max(e.Lock, o.Lock)
	e.Rewrite, e.Copy, e.Fresh = e.Rewrite || o.Rewrite, e.Copy || o.Copy, e.Fresh || o.Fresh
	e.Scan, e.Check = e.Scan || o.Scan, e.Check || o.Check
	e.Changes = e.Changes || o.Changes
	e.Builds += o.Builds
	e.Repeats = max(e.Repeats, o.Repeats)
	if slices.Contains(rated, e.Method) {
		e.Method = cmp.Or(o.Method, e.Method)
	}
	e.Each = e.Each.add(o.Each)
}

// Break is what a statement takes from clients that use it: a relation, one column of it, or something else of which
// only the name is known. Certain is false where only some uses fail.
type Break struct {
	Relation *Relation // nil for an Object
	Column   string    // empty for the whole relation
	Omitted  string    // a column without which no INSERT succeeds; only such are concerned
	Object   string    // such as a type, with its kind
	How      string    // dropped, renamed, ...
	Certain  bool
}

// What names the thing.
func (b Break) What() string {
	switch {
	case b.Relation == nil:
		return b.Object
	case b.Column == "":
		return b.Relation.Name
	}
	return b.Relation.Name + "." + b.Column
}

// Step is one statement of a script, classified.
type Step struct {
	Text    string
	Command string // such as ALTER TABLE
	Effects []Effect
	Breaks  []Break
	Fails   string   // why the server will refuse it, or empty
	Code    string   // the SQLSTATE of the refusal, where a server gave one
	Untried string   // why it could not be tried, so that nobody knows whether it runs, or empty
	Safer   []string // statements that reach the same with less harm; empty when there is nothing better
	Remedy  bool     // Safer does what the statement fails to do
	Notes   []string // what else to know
	Group   int      // statements of one transaction share it: locks are held to the group's end
	Waits   bool     // it waits for every older snapshot of the database, as CONCURRENTLY does
	GivesUp float64  // seconds that it waits for a lock at most, as lock_timeout says; 0 without a limit

	Reshaped *Relation // its rows have other columns afterwards, so that SELECT * gives something else
	Last     *Relation // Safer puts one of its columns behind the others
}

// felt are the effects on what clients name. A statement cannot be planned while an index of its tables is locked
// exclusively: that stops reads of the table, whatever lock the table itself has.
func (s *Step) felt() []Effect {
	var out []Effect
	for _, e := range s.Effects {
		if e.Relation.Table == nil {
			out = append(out, e)
		}
	}
	for _, e := range s.Effects {
		t := e.Relation.Table
		if t == nil || e.Relation.Kind == "S" || !e.Lock.BlocksReads() {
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

// on adds an effect on relations; nil ones are passed over. One without rows of its own is only locked.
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

// locks adds a lock on relations; nil ones are passed over.
func (s *Step) locks(l Lock, rels ...*Relation) { s.on(Effect{Lock: l}, rels...) }

func (s *Step) note(text string) { s.Notes = append(s.Notes, text) }

func (s *Step) breaks(b Break) { s.Breaks = append(s.Breaks, b) }

// say adds statements to the safer way.
func (s *Step) say(sql ...string) { s.Safer = append(s.Safer, sql...) }

// cascades says that the statement takes along what needs the thing that it drops; without CASCADE it fails.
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
	w := int(e.Lock)
	switch e.Work() {
	case "rewrite", "copy":
		w += 300
	case "index build":
		w += 200
	case "scan":
		w += 100
	}
	if e.Relation.Kind == "i" || e.Relation.Kind == "I" {
		w -= 1000
	}
	return w
}
