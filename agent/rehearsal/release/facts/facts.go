// Package facts describes what a migration has done, as typed values for package judge. Package release supplies the
// copy's log of DDL, its locks and its catalog. A parse tree adds only what the server cannot show, such as the columns
// that an UPDATE assigns. The package opens no connections.
package facts

import (
	"maps"
	"slices"

	"foreshadow/agent/orchestrator/difference"
)

// Names is a set of unqualified names.
type Names = difference.Names

// Step holds the facts about one step of a migration. They do not depend on how its statements are written or sent.
type Step struct {
	Names      Names // of all objects that it names, changes or locks
	UsedTables Names // the tables on whose rows its outcome or its duration depends

	// Statements are its SQL statements. Those of a DO block replace the block, whether or not they were reached.
	Statements []Statement
	Writes     []Write
	Converted  Names // the columns to which a change of type gives computed values

	IsOpaque        bool // it runs code whose statements are unknown
	Loops, HasLimit bool
	SetsRole        bool
	AffectsAll      bool // it changes something that any statement can depend on, such as a role's settings
	IsUnconfined    bool // it may influence statements that use none of the relations that it names or locks

	LockTimeout *TimeoutSetting // its last change of lock_timeout, if any

	Scans           bool         // its DDL has read the rows of a table
	Constraints     []Constraint // that it has added or validated on tables that existed before the migration
	DropsConstraint bool
	Validations     []Validation
	IndexedTables   Names // on which it has built an index
	DroppedIndexes  Names
	Referenced      Names             // the tables to which its new foreign keys refer
	NewTables       map[string]string // the tables that it has created or renamed, with their old names or ""
}

// TimeoutSetting is a change of lock_timeout.
type TimeoutSetting struct {
	Seconds float64 // 0 if it turns the timeout off, resets it, or computes it
	IsLocal bool    // it ends with its transaction
}

// Statement is one SQL statement of a step.
type Statement struct {
	SQL         string // it can contain row values
	HasPlan     bool   // it is a query or a row change
	HasSubquery bool   // in an expression
	HasNotIn    bool   // it has NOT IN with a subquery
}

// Write is a change of a table's rows. It also stands for one that found no rows.
type Write struct {
	Table            string
	Inserts, Deletes bool
	Assigned         []string // columns
	Reads, SelectsBy Names    // the columns in the whole statement, and those in its condition

	// IsCounted is set if the statement's command tag has the number of updated or deleted rows.
	IsCounted bool
	// IsIndirect is set for the write of a trigger, a cascade or opaque code, which is known only by its lock.
	IsIndirect bool
}

// Validation is a check of existing values, which other rows might not have passed.
type Validation struct {
	Table   string
	Columns []string // nil if they are unknown

	IsConstraint bool // the captured rows may decide it, unlike a cast
}

// newStep returns a step without facts.
func newStep() Step {
	return Step{Names: Names{}, UsedTables: Names{}, Converted: Names{}, IndexedTables: Names{}, DroppedIndexes: Names{},
		Referenced: Names{}, NewTables: map[string]string{}}
}

// Changes reports whether the step may add or remove rows of a table, or change the values of some of its columns.
func (s *Step) Changes(table string, columns []string) bool {
	return slices.ContainsFunc(s.Writes, func(w Write) bool {
		assigns := slices.ContainsFunc(w.Assigned, func(column string) bool { return slices.Contains(columns, column) })
		return w.Table == table && (w.Inserts || w.Deletes || w.IsIndirect || assigns)
	})
}

// AddLock records a lock on a table. isWrite is set for ROW EXCLUSIVE.
func (s *Step) AddLock(table string, isWrite bool) {
	s.Names[table] = true
	if !isWrite {
		return
	}

	s.UsedTables[table] = true
	if !slices.ContainsFunc(s.Writes, func(known Write) bool { return known.Table == table }) {
		w := Write{Table: table, IsIndirect: true}
		w.Deletes = slices.ContainsFunc(s.Writes, func(known Write) bool { return known.Deletes })
		if s.IsOpaque {
			w.Deletes = w.Deletes || s.Names["delete"]
			w.Reads = s.Names
		}
		s.Writes = append(s.Writes, w)
	}
}

// markOpaque records that the step runs unknown statements, which may use any table that the code names.
func (s *Step) markOpaque(code string) {
	s.IsOpaque = true
	s.IsUnconfined = true
	maps.Copy(s.Names, difference.NamesIn(code))
	maps.Copy(s.UsedTables, difference.NamesIn(code))
}
