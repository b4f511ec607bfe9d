// Package queries judges the statements that production does not run yet, on the migrated copy of a release test. It
// calls them with real keys under the tester's role, counts their work, and builds an index for those that do too much.
// Package release calls it last, because it changes the copy.
package queries

import (
	"cmp"
	"context"
	"embed"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/advise"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/sql/statement"
)

const (
	batchSize  = 50 // statements whose samples are in memory at once
	maxAdvised = 10 // failed statements for which indexes are built
)

// Options describes a test of new statements.
type Options struct {
	File       File
	Production []workload.Statement
	Dismissed  []string

	Copy        *host.Lease
	Workload    workload.Options // its statements are ignored
	Differences difference.Record
	// RowsToday returns the primary's row counts by schema.table. It may return nil.
	RowsToday func(context.Context) map[string]float64
	Step      rehearsal.Progress
}

// Result holds the findings, the failures first.
type Result struct {
	Findings   []Finding
	Omitted    map[Omission]int
	Procedures int // the omitted statements that run code
}

// Finding is the verdict on one new statement.
type Finding struct {
	rehearsal.Query
	Action    string           // whole sentences that say what to do, unless the verdict is pass
	Unchecked string           // completes "statements ...", if a pass rests on a check that could not run
	Names     difference.Names // that it uses
	Calls     rehearsal.Statement

	fingerprint string
	limit       int64
	terms       statement.TermReader
	excessive   []keyCosts // the variants from the first excessive one on; nil unless it fails for its work
}

type run struct {
	Options
	result      Result
	session     *pgx.Conn // of the tester
	owner       *pgx.Conn // never runs a tester's statement
	tables      map[uint32]*table
	proposer    *advise.Proposer
	hasTrigrams bool
	built       map[string]builtIndex // by prefix
}

// Run judges the new statements.
func Run(ctx context.Context, o Options) (*Result, error) {
	r := &run{Options: o, result: Result{Omitted: map[Omission]int{}}, built: map[string]builtIndex{}}
	selected, err := r.selectNew(ctx)
	if err != nil || len(selected) == 0 {
		return &r.result, err
	}

	if r.session, err = o.Workload.Session(ctx); err != nil {
		return nil, err
	}
	defer r.session.Close(context.WithoutCancel(ctx))
	if r.owner, err = o.Copy.Connect(ctx, o.Copy.Name); err != nil {
		return nil, err
	}
	defer r.owner.Close(context.WithoutCancel(ctx))
	if err := r.readTables(ctx); err != nil {
		return nil, err
	}

	if err := r.judgeAll(ctx, selected); err != nil {
		return nil, fmt.Errorf("call a new statement: %w", err)
	}
	if err := r.advise(ctx); err != nil {
		return nil, fmt.Errorf("try an index for a new statement: %w", err)
	}
	return &r.result, nil
}

// judgeAll keeps the worst finding of the statements that differ only in their constants.
func (r *run) judgeAll(ctx context.Context, selected []newQuery) error {
	var findings []Finding
	omitted := map[string]bool{}
	done := 0
	for _, batch := range batches(selected) {
		examples, predecessors, err := r.readExamples(ctx, batch)
		if err != nil {
			return err
		}
		for i, q := range batch {
			r.Step("new statements", int64(done), int64(len(selected)), "statements")
			done++
			if r.usesTestTable(examples[i]) {
				omitted[q.fingerprint] = true
				continue
			}
			f, err := r.judge(ctx, q, examples[i], predecessors[i])
			if err != nil {
				return err
			}
			findings = append(findings, f)
		}
	}
	r.result.Omitted[TestTables] = len(omitted)

	severity := []string{rehearsal.Fail, rehearsal.Unknown, rehearsal.Pass}
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(slices.Index(severity, a.Verdict)-slices.Index(severity, b.Verdict), a.Line-b.Line)
	})
	isReported := map[string]bool{}
	for _, f := range findings {
		if !isReported[f.fingerprint] {
			isReported[f.fingerprint] = true
			r.result.Findings = append(r.result.Findings, f)
		}
	}
	return nil
}

// batches puts the reads first, because a write that is rolled back still makes index-only scans visit the table.
func batches(selected []newQuery) [][]newQuery {
	var reads, writes []newQuery
	for _, q := range selected {
		if q.writes {
			writes = append(writes, q)
		} else {
			reads = append(reads, q)
		}
	}
	return slices.AppendSeq(slices.Collect(slices.Chunk(reads, batchSize)), slices.Chunk(writes, batchSize))
}

// readExamples returns the calls of some statements, and those of their predecessors by the same index. Both come from
// the same samples, so they have the same keys.
func (r *run) readExamples(ctx context.Context, batch []newQuery) ([]workload.Example, map[int]workload.Example, error) {
	o := r.Workload
	o.Groups = nil
	o.Statements = nil
	for _, q := range batch {
		o.Statements = append(o.Statements, runnable(q.SQL, q.types))
	}
	var successors []int
	for i, q := range batch {
		if q.predecessor != "" {
			successors = append(successors, i)
			o.Statements = append(o.Statements, workload.Statement{Text: q.predecessor, IsNew: true})
		}
	}

	examples, err := workload.Examples(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	predecessors := map[int]workload.Example{}
	for n, i := range successors {
		predecessors[i] = examples[len(batch)+n]
	}
	return examples, predecessors, nil
}

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)
