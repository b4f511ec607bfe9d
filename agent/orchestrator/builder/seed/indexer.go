package seed

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
)

const indexPhase = "indexes and constraints"

// indexer creates indexes, keys and foreign keys as parallel jobs. It handles only indexes that call no user-defined
// functions. Failures, such as a key that new rows violate, are left for validate.
type indexer struct {
	searchPath string
	schema     *dataset.Schema

	mu   sync.Mutex
	made map[restore.Entry]bool
}

// index is an entry of the dump that creates an index.
type index struct {
	restore.Entry
	place      dataset.Relation
	definition catalog.Index
}

// indexes returns each table's indexes, including those of its partitions, in the order of the dump.
func (x *indexer) indexes() map[*dataset.Table][]index {
	heads := map[string]index{}
	for _, place := range x.schema.Relations {
		for _, definition := range place.Indexes {
			heads[place.Head(definition)] = index{place: place, definition: definition}
		}
	}

	all := map[*dataset.Table][]index{}
	for _, e := range x.schema.Post {
		if found, ok := heads[e.Head()]; ok && !found.definition.Dependent {
			found.Entry = e
			all[found.place.Root] = append(all[found.place.Root], found)
		}
	}
	return all
}

// indexJobs returns the jobs that index and vacuum some of the tables, the largest first.
func (x *indexer) indexJobs(chosen func(*dataset.Table) bool) (jobs []dataset.Job) {
	tables := dataset.Filter(x.schema.Tables, chosen)
	slices.SortStableFunc(tables, func(a, b *dataset.Table) int { return cmp.Compare(b.Estimate.Final, a.Estimate.Final) })
	indexes := x.indexes()

	for _, t := range tables {
		for _, i := range indexes[t] {
			work := t.Work(dataset.Indexing) * int64(t.Indexes) / int64(len(indexes[t]))
			job := i.locks()
			job.Run = func(ctx context.Context, db *dataset.Session) error { return x.create(ctx, db, i.Entry, work) }
			jobs = append(jobs, job)
		}
		if t.Rows+t.NewRows >= bulkRows { // this lets foreign key validation use index-only scans
			jobs = append(jobs, dataset.Job{Writes: []any{t}, Run: func(ctx context.Context, db *dataset.Session) error {
				if _, err := db.Admin.Exec(ctx, "VACUUM (FREEZE) "+t.Ident()); err != nil {
					return fmt.Errorf("vacuum %s: %w", t.Label(), err)
				}
				return nil
			}})
		}
	}
	return jobs
}

// locks returns a job that uses what the index locks. Only plain indexes can be created on one relation together.
func (i index) locks() dataset.Job {
	t := i.place.Root
	isConstraint := i.definition.Constraint != ""
	switch {
	case i.place.Whole, isConstraint && !t.Partitioned:
		return dataset.Job{Writes: []any{t}}
	case isConstraint:
		return dataset.Job{Reads: []any{t}, Writes: []any{i.place.Name.Sanitize()}}
	}
	return dataset.Job{Reads: []any{t, i.place.Name.Sanitize()}}
}

// foreignKeyJobs returns the jobs that create the declared foreign keys.
func (x *indexer) foreignKeyJobs() (jobs []dataset.Job) {
	entries := map[string]restore.Entry{}
	for _, e := range x.schema.Post {
		entries[e.Head()] = e
	}

	for _, t := range x.schema.Tables {
		for _, f := range t.ForeignKeys {
			e, found := entries[t.Name+" "+f.Name+"; Type: FK CONSTRAINT; Schema: "+t.Schema]
			if !found || f.Parent.Partitioned { // the key of a partitioned table is not complete yet
				continue
			}
			jobs = append(jobs, dataset.Job{Writes: []any{t, f.Parent}, Run: func(ctx context.Context, db *dataset.Session) error {
				return x.createForeignKey(ctx, db, e, f, t.Work(dataset.Validating))
			}})
		}
	}
	return jobs
}

func (x *indexer) createForeignKey(ctx context.Context, db *dataset.Session, e restore.Entry, f *dataset.ForeignKey,
	work int64) error {
	if !f.Indexed {
		return x.create(ctx, db, e, work)
	}

	// A merge join of two indexes is five times faster than a hash join.
	if err := db.Run(ctx, "SET enable_mergejoin = on; SET enable_hashjoin = off"); err != nil {
		return err
	}
	if err := x.create(ctx, db, e, work); err != nil {
		return err
	}
	return db.Run(ctx, "SET enable_mergejoin = off; SET enable_hashjoin = on")
}

func (x *indexer) create(ctx context.Context, db *dataset.Session, e restore.Entry, work int64) error {
	db.Progress.Step(indexPhase, e.Title())
	r := restore.Run{Conn: db.Admin.PgConn(), Ordinary: db.PgConn(), SearchPath: x.searchPath}
	failed, err := r.Do(ctx, []restore.Entry{e})
	if err != nil {
		return fmt.Errorf("create %s: %w", e.Title(), err)
	}
	db.Progress.Advance(indexPhase, e.Title(), work)

	x.mu.Lock()
	defer x.mu.Unlock()
	x.made[e] = len(failed) == 0
	return nil
}
