package statement

import "time"

// CliffKind is a way in which a statement becomes much slower. It is also the kind of the finding.
type CliffKind string

const (
	GrowingWork  CliffKind = "growing_statement" // its work follows the size of a table
	PlanFlip     CliffKind = "plan_flip"         // growth gives it a worse plan
	UnstablePlan CliffKind = "unstable_plan"     // it gets a worse plan if ANALYZE misses a column's rare values
	GenericPlan  CliffKind = "generic_plan"      // its generic plan is far worse than a custom one
)

// Cliff is a predicted slowdown of a statement. It must hold no text, plan or value, because findings are sent in
// notices.
type Cliff struct {
	Kind          CliffKind
	QueryID       int64
	TimeShare     float64 // of the primary's execution time
	Schema, Table string
	Column        string    // for UnstablePlan and GenericPlan
	Factor        float64   // the ratio of the estimated costs
	Chance        float64   // that one ANALYZE misses the rare values; 0 if the last one found none
	After, By     time.Time // the period in which it begins; zero if it is possible today
}
