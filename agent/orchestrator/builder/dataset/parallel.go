package dataset

import (
	"context"
	"slices"
	"time"

	"foreshadow/agent/orchestrator/builder/fidelity"
)

// Job is a piece of a build that may run beside others.
type Job struct {
	// Reads and Writes name what the job uses, usually tables. The values must be comparable.
	Reads, Writes []any
	// Run must use only the given session.
	Run func(ctx context.Context, db *Session) error
}

// Timing sums up the calls of RunJobs.
type Timing struct {
	Elapsed time.Duration // of the calls
	Work    time.Duration // of all jobs
	Chain   time.Duration // of the longest sequence of dependent jobs in each call
}

// RunJobs runs jobs on all sessions of the pool, with the same result as if they ran one after another: a job waits for
// the earlier jobs that write what it uses, or that read what it writes. The jobs' remarks are added to the report in
// their order too. After an error, no new job starts and the running ones are canceled.
func (s *Session) RunJobs(ctx context.Context, jobs []Job) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	type outcome struct {
		number int
		db     *Session
		took   time.Duration
		err    error
	}
	began := time.Now()
	queue := newJobQueue(jobs)
	remarks := make([]fidelity.Report, len(jobs))
	outcomes := make(chan outcome)
	idle := slices.Clone(s.Pool)

	for {
		for ; err == nil && len(idle) > 0 && len(queue.ready) > 0; idle = idle[1:] {
			go func(db *Session, number int) {
				own := *db
				own.Report = &remarks[number]
				start := time.Now()
				err := jobs[number].Run(ctx, &own)
				outcomes <- outcome{number, db, time.Since(start), err}
			}(idle[0], queue.next())
		}
		if len(idle) == len(s.Pool) {
			break
		}

		o := <-outcomes
		idle = append(idle, o.db)
		queue.finish(o.number, o.took)
		s.Timing.Work += o.took
		if o.err != nil && err == nil {
			err = o.err
			cancel()
		}
	}

	s.Timing.Elapsed += time.Since(began)
	s.Timing.Chain += queue.longestChain
	for _, r := range remarks {
		s.Report.Rows = append(s.Report.Rows, r.Rows...)
		s.Report.Differences = append(s.Report.Differences, r.Differences...)
	}
	return err
}

// jobQueue knows which jobs may start. Jobs are identified by their numbers.
type jobQueue struct {
	ready        []int // ascending
	awaited      []int // the number of unfinished predecessors of each job
	successors   [][]int
	chains       []time.Duration // the longest sequence of finished jobs before each job
	longestChain time.Duration
}

func newJobQueue(jobs []Job) *jobQueue {
	q := &jobQueue{awaited: make([]int, len(jobs)), successors: make([][]int, len(jobs)),
		chains: make([]time.Duration, len(jobs))}
	writer := map[any][]int{}  // the last one, if any
	readers := map[any][]int{} // since that writer

	for i, job := range jobs {
		var predecessors []int
		for _, object := range job.Writes {
			predecessors = slices.Concat(predecessors, writer[object], readers[object])
		}
		for _, object := range job.Reads {
			predecessors = append(predecessors, writer[object]...)
			readers[object] = append(readers[object], i)
		}
		for _, object := range job.Writes {
			writer[object] = []int{i}
			delete(readers, object)
		}

		q.awaited[i] = len(predecessors)
		for _, earlier := range predecessors {
			q.successors[earlier] = append(q.successors[earlier], i)
		}
		if len(predecessors) == 0 {
			q.ready = append(q.ready, i)
		}
	}
	return q
}

func (q *jobQueue) next() int {
	number := q.ready[0]
	q.ready = q.ready[1:]
	return number
}

func (q *jobQueue) finish(number int, took time.Duration) {
	chain := q.chains[number] + took
	q.longestChain = max(q.longestChain, chain)

	for _, later := range q.successors[number] {
		q.chains[later] = max(q.chains[later], chain)
		q.awaited[later]--
		if q.awaited[later] == 0 {
			place, _ := slices.BinarySearch(q.ready, later)
			q.ready = slices.Insert(q.ready, place, later)
		}
	}
}

// NumberedJob is one of several similar jobs. It must use only the given session.
type NumberedJob func(ctx context.Context, db *Session, number int) error

// RunParallel runs n jobs that do not depend on each other.
func (s *Session) RunParallel(ctx context.Context, n int, do NumberedJob) error {
	jobs := make([]Job, n)
	for i := range jobs {
		jobs[i].Run = func(ctx context.Context, db *Session) error { return do(ctx, db, i) }
	}
	return s.RunJobs(ctx, jobs)
}

// EachTable runs a TableJob for each table.
func (s *Session) EachTable(ctx context.Context, tables []*Table, do NumberedJob) error {
	jobs := make([]Job, len(tables))
	for i, t := range tables {
		jobs[i] = TableJob(t, func(ctx context.Context, db *Session) error { return do(ctx, db, i) })
	}
	return s.RunJobs(ctx, jobs)
}

// TableJob returns a job that changes only its table, and reads only that table and its parents.
func TableJob(t *Table, run func(context.Context, *Session) error) Job {
	job := Job{Writes: []any{t}, Run: run}
	for _, f := range t.ForeignKeys {
		job.Reads = append(job.Reads, f.Parent)
	}
	return job
}

// RunSteps runs steps for a table until one fails.
func RunSteps[T any](ctx context.Context, t T, steps ...func(context.Context, T) error) error {
	for _, step := range steps {
		if err := step(ctx, t); err != nil {
			return err
		}
	}
	return nil
}
