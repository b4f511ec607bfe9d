package dataset

import (
	"sync"
	"sync/atomic"
)

// Progress measures a build in units of work. Each row counts once when it is loaded or generated, once per index and
// foreign key, and once for statistics, so the remaining time can be estimated in every phase. Users see the same
// fraction of the instance's rows.
type Progress struct {
	Report            func(phase, object string, done, total int64)
	Tables            []*Table
	Done, total, rows atomic.Int64
	reporting         sync.Mutex // keeps the reports of parallel jobs in order
}

// Step reports the current phase and the object that it works on.
func (p *Progress) Step(phase, object string) {
	p.reporting.Lock()
	defer p.reporting.Unlock()
	done := p.Done.Load()
	total := p.total.Load()
	rows := p.rows.Load()
	if total > 0 {
		done = int64(float64(rows) * min(1, float64(done)/float64(total)))
	}
	p.Report(phase, object, done, rows)
}

// Estimate sets the total work from each table's expected rows.
func (p *Progress) Estimate(rows func(*Table) int64) {
	var work, allRows int64
	for _, t := range p.Tables {
		allRows += rows(t)
		work += rows(t) * int64(2+len(t.Indexes)+len(t.ForeignKeys))
	}
	p.total.Store(work)
	p.rows.Store(allRows)
}

// Complete marks all work as done.
func (p *Progress) Complete() { p.Done.Store(p.total.Load()) }
