package dataset

import (
	"sync"
	"sync/atomic"
)

// Estimate is the expected size of a table or partition.
type Estimate struct {
	Loaded, Final int64 // rows before and after growth
	Bytes         int64 // of the final rows, with indexes
	Ages          bool  // time passes in the instance, so the rows are inspected
}

// Stage is a part of the work on a table.
type Stage int

// The stages, in their order. Indexing and Validating count once for each index or foreign key.
const (
	Loading Stage = iota
	Inspecting
	Planning
	Growing
	Indexing
	Validating
	Analyzing
)

// analyzedRows is the size of ANALYZE's sample.
const analyzedRows = 30_000

// RowWork returns the work of storing one row. The unit is roughly a nanosecond of CPU time, but only ratios matter.
func (t *Table) RowWork() int64 { return 700 + 6*t.Estimate.Bytes/max(1, t.Estimate.Final) }

// Work returns the expected work of a stage, in the unit of RowWork.
func (t *Table) Work(stage Stage) int64 {
	e := t.Estimate
	added := max(0, e.Final-e.Loaded)
	if (!e.Ages && (stage == Inspecting || stage == Planning)) || (added == 0 && stage == Growing) {
		return 0
	}

	switch stage {
	case Loading:
		return e.Loaded * t.RowWork()
	case Inspecting:
		return e.Loaded*400 + min(e.Loaded, SampleRows)*3000
	case Planning:
		return e.Loaded*1600 + added*12000 // it counts double, because related tables are planned one after another
	case Growing:
		return e.Loaded*200 + added*(6000+t.RowWork())
	case Indexing:
		return e.Final * 500
	case Validating:
		return e.Final * 250
	default:
		return e.Final*200 + min(e.Final, analyzedRows*int64(1+len(t.bounds)))*int64(len(t.Columns))*700
	}
}

// Progress measures a build by its expected work, so that the remaining time can be estimated in every phase. Users see
// the same fraction of the instance's rows.
type Progress struct {
	Report            func(phase, object string, done, total int64)
	Tables            []*Table
	done, total, rows atomic.Int64
	reporting         sync.Mutex // keeps the reports of parallel jobs in order
}

// Step reports the current phase and the object that it works on.
func (p *Progress) Step(phase, object string) { p.Advance(phase, object, 0) }

// Advance is like Step, after some work was done.
func (p *Progress) Advance(phase, object string, work int64) {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	done := p.done.Add(work)
	total := max(1, done, p.total.Load())
	rows := p.rows.Load()
	p.Report(phase, object, int64(float64(rows)*(float64(done)/float64(total))), rows)
}

// Estimate sets the total work from the tables' estimates.
func (p *Progress) Estimate() {
	var work, rows int64
	for _, t := range p.Tables {
		rows += t.Estimate.Final
		work += t.Work(Loading) + t.Work(Inspecting) + t.Work(Planning) + t.Work(Growing) + t.Work(Analyzing)
		work += int64(t.Indexes)*t.Work(Indexing) + int64(len(t.ForeignKeys))*t.Work(Validating)
	}
	p.total.Store(work)
	p.rows.Store(rows)
}

// Complete marks all work as done.
func (p *Progress) Complete() { p.done.Store(p.total.Load()) }
