package seed

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/agent/postgres/restore"
)

// growth is the state of a table during a build. The table has n rows and gets m new ones, numbered j = 1..m in time
// order. Each new row is a copy of a recent row, called its donor; see replay.go.
type growth struct {
	source    int64 // rows that were loaded
	total     int64 // for a sample: source rows at the seed LSN
	all       int64 // for a sample: rows that a full instance would have
	sampled   bool  // only a sample is loaded
	loaded    bool
	chosen    int64       // sampled rows, excluding parents added for foreign keys
	chosenXID int64       // earlier transactions loaded the chosen rows
	chosenBy  *foreignKey // the sample has all children of the sampled parents; nil for a random sample
	parents   []parents   // per foreign key
	n, m      int64
	target    int64   // -1 keeps the row count
	time      *column // the row's creation time
	window
	replay
	turnover
	aging

	fresh        map[string]*fresh // columns whose new value is a function of the donor's value and j
	spans        map[string]*span  // columns whose values must not overlap
	staggered    bool              // a key includes the time, so copies of a donor are a microsecond apart
	repairKeys   []*key            // keys that copying alone cannot keep unique
	staged       bool              // new rows go through a staging table
	paths        map[string]path
	lineages     map[string]*lineage // by column
	slugs        map[string]*column  // by the column that contains them
	members      map[string][]member // by JSON column
	pathKey      *column             // the key that the paths contain
	derived      []*derived          // columns that aggregate other tables
	summarizedBy []*derived          // candidates for the derived columns of its parents

	planName, stageName, moveName, heirsName string // support objects

	firstXID int64 // rows from this transaction onward are new
	shrunk   bool  // rows were deleted
	grown    bool  // new rows were inserted
	failed   bool  // new rows could not be generated
	fanOuts  []fanOut
	lost     int64 // new rows dropped because of key collisions
	actual   int64 // final row count
	oid      uint32
}

// fresh generates column values that differ for each j and from all existing values.
type fresh struct {
	column *column
	base   int64  // for numbers: new value = base + j
	date   string // for dates: the latest existing value
	last   string // the same for the types in freshValueSQL
	random bool   // unordered fixed-length texts, such as tokens
	kind   string // SQL literal that seeds this column's random values
	blank  bool   // keep empty strings, which a partial key excludes
	step   int    // step length of a fixed-width path, whose last step is replaced
}

// planner decides how many rows each table gets, and how new rows get their keys and times.
type planner struct {
	db        *session
	opts      Options
	shape     *shape
	report    *Report
	progress  *progress
	inspector inspector

	end       time.Time // end of the windows
	lastShift time.Duration
}

// inspect infers from the loaded rows which columns are times, undeclared references and aggregates.
func (p *planner) inspect(ctx context.Context) error {
	p.progress.step("plan", "")
	for i, t := range p.shape.tables {
		t.n, t.firstXID = t.source, math.MaxInt64
		t.planName, t.stageName = fmt.Sprintf("foreshadow_seed.plan_%d", i), fmt.Sprintf("foreshadow_seed.new_%d", i)
		t.moveName, t.heirsName = fmt.Sprintf("foreshadow_seed.move_%d", i), fmt.Sprintf("foreshadow_seed.heirs_%d", i)
		t.updates = map[*column]string{}
		t.fresh, t.spans, t.lineages = map[string]*fresh{}, map[string]*span{}, map[string]*lineage{}
	}
	for name, place := range p.shape.loads {
		place.root.deleted = max(place.root.deleted, p.opts.Deleted[name])
	}
	if len(p.opts.Targets) == 0 && !p.opts.Rewind {
		return nil
	}
	names := p.shape.referable()
	filled := filter(p.shape.tables, func(t *table) bool { return t.n > 0 })
	err := p.eachInParallel(ctx, filled, func(ctx context.Context, p *planner, t *table) error {
		if err := p.inspector.tolerate(t, p.inspector.inferReferences(ctx, t, names)); err != nil {
			return err
		}
		return p.inspector.tolerate(t, runSteps(ctx, t, p.inspector.readTimes, p.inspector.readKindColumns))
	})
	if err != nil {
		return err
	}

	err = p.eachInParallel(ctx, filled, func(ctx context.Context, p *planner, t *table) error {
		return p.inspector.tolerate(t, p.findDerived(ctx, t))
	})
	if err != nil {
		return err
	}
	for _, t := range filled { // this changes the parents, and cannot run in parallel
		for _, d := range t.summarizedBy {
			if err := p.inspector.tolerate(t, p.inspector.addDerived(ctx, d)); err != nil {
				return fmt.Errorf("inspect %s: %w", t.label(), err)
			}
		}
	}
	return nil
}

// planningStep plans one table. It gets a separate planner.
type planningStep func(context.Context, *planner, *table) error

// eachInParallel runs a step for each table, under the rules of eachTable.
func (p *planner) eachInParallel(ctx context.Context, tables []*table, step planningStep) error {
	return p.db.eachTable(ctx, p.report, tables, p.jobFor(tables, step))
}

// eachInAnyOrder is like eachInParallel, for a step that does not depend on its own results for other tables.
func (p *planner) eachInAnyOrder(ctx context.Context, tables []*table, step planningStep) error {
	return p.db.runParallel(ctx, p.report, len(tables), p.jobFor(tables, step))
}

func (p *planner) jobFor(tables []*table, step planningStep) job {
	return func(ctx context.Context, db *session, report *Report, i int) error {
		own := *p
		own.db, own.report, own.inspector = db, report, inspector{db, p.opts, report}
		if err := step(ctx, &own, tables[i]); err != nil {
			return fmt.Errorf("plan growth of %s: %w", tables[i].label(), err)
		}
		return nil
	}
}

// runSteps runs steps for a table until one fails.
func runSteps(ctx context.Context, t *table, steps ...func(context.Context, *table) error) error {
	for _, step := range steps {
		if err := step(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// tolerate turns an error caused by a table's values or types into a note. The table then grows without the result of
// the failed query.
func (p inspector) tolerate(t *table, err error) error {
	if !hasState(err, "22", "42") {
		return err
	}
	p.report.note(t, CheckNote, "some relations between its columns could not be examined: %s",
		restore.Reason(serverError(err)))
	return nil
}

// count sets each table's target.
func (p *planner) count(context.Context) error {
	for _, t := range p.shape.tables {
		t.target = -1
		if n, ok := p.projected(p.opts.Targets, t); ok && !t.listsMigrations() {
			t.target = n
		}
		t.all = t.total
		if t.sampled && t.target >= 0 { // the sample's share of the projection
			t.all = t.target
			t.target = int64(math.Round(float64(t.target) * float64(t.n) / float64(max(1, t.total))))
		}
		if p.shape.secured && t.target >= 0 && t.target < t.n {
			p.report.note(t, CheckNote, "not shrunk to %d rows, because under row security a row can hide others", t.target)
			t.target = t.n
		}
	}
	p.progress.estimate(func(t *table) int64 { return max(t.n, t.target) })
	return nil
}

// listsMigrations reports whether a migration tool owns the table. Other rows would make it skip or repeat migrations.
func (t *table) listsMigrations() bool {
	var texts []string
	for _, c := range filter(t.columns, textual) {
		texts = append(texts, c.name)
	}
	return slices.ContainsFunc(t.columns, func(c *column) bool { return ledger.Describes(t.name, c.name, texts) })
}

// projected returns a table's entry in figures, or else the sum of its partitions' entries.
func (p *planner) projected(figures map[string]int64, t *table) (sum int64, ok bool) {
	if n, ok := figures[t.label()]; ok || !t.partitioned {
		return n, ok
	}
	for name, place := range p.shape.loads {
		if n, found := figures[name]; found && place.root == t {
			sum, ok = sum+n, true
		}
	}
	return sum, ok
}

// plan decides how many rows each table gets and how their keys stay valid. It runs after shrinking, when the counts
// are final.
func (p *planner) plan(ctx context.Context) error {
	// Parents come first, because children depend on their plans.
	ordered := p.shape.parentsFirst()
	for _, t := range ordered {
		t.m = max(0, t.target-t.n)
		if t.expiresByAge {
			t.m = max(t.m, t.renewed)
		}
		if f := t.inheritance(); f != nil && f.parent.m > 0 && t.n > 0 && !t.moved {
			t.m = max(t.m, 1) // fitCount finds the number
		}
		if t.m == 0 && t.time == nil && !t.expires() && !p.opts.ExactTargets {
			t.followPolymorphicParents()
		}

		switch {
		case t.m == 0:
		case t.n == 0:
			p.report.note(t, CheckNote, "not grown: the table is empty")
			t.m = 0
		case slices.ContainsFunc(t.exclusions, func(k *key) bool { return t.rangeOf(k) == nil }):
			p.report.note(t, CheckNote, "not grown: it has an exclusion constraint without a range")
			t.m = 0
		}
	}
	for _, t := range p.shape.tables {
		t.freeze()
	}

	growing := filter(ordered, func(t *table) bool { return t.m > 0 })
	if err := p.planWindows(ctx, filter(ordered, func(t *table) bool { return t.n > 0 })); err != nil {
		return err
	}
	err := p.eachInParallel(ctx, growing, func(ctx context.Context, p *planner, t *table) error {
		return runSteps(ctx, t, p.planExclusions, p.readPaths, p.readLineages, p.inspector.planKeys, p.readSlugs,
			p.readMembers)
	})
	if err != nil {
		return err
	}

	for _, t := range growing { // these steps change the parents, and cannot run in parallel
		if err := p.findTenants(ctx, t); err != nil {
			return fmt.Errorf("find the tenants of %s: %w", t.label(), err)
		}
		t.linkParents()
	}
	if err := p.readSubjects(ctx, growing); err != nil {
		return err
	}

	return p.eachInParallel(ctx, ordered, func(ctx context.Context, p *planner, t *table) error {
		if t.m == 0 {
			return p.planAging(ctx, t)
		}
		return runSteps(ctx, t, p.planReplay, p.readSpans, p.planAging)
	})
}

// freeze marks the references that cannot point to new parents. A column shared by two references, such as a tenant ID,
// never changes.
func (t *table) freeze() {
	for _, f := range t.fks {
		f.frozen = f.parent.m == 0 || f.parent.moved != t.moved
		for _, name := range f.columns {
			if slices.ContainsFunc(t.fks, func(g *foreignKey) bool {
				return g != f && (g.tag == "" || f.tag == "") && slices.Contains(g.columns, name)
			}) {
				f.shared = append(f.shared, name)
			}
			if c := t.column(name); c == nil || c.generated {
				f.frozen = true
			}
		}
		f.frozen = f.frozen || len(f.shared) == len(f.columns)
	}
}

func (t *table) reference(column string) *foreignKey {
	return find(t.fks, func(f *foreignKey) bool { return slices.Contains(f.columns, column) })
}

// linkParents decides how a table's new rows find their new parents. The parent's plan gives the number of the new
// parent. The key is computed from that number where possible, and read from the parent's staged rows otherwise.
func (t *table) linkParents() {
	if t.pathKey != nil || t.canAge() {
		t.expose(t.primaryKey().name)
	}
	for _, f := range t.fks {
		if f.frozen {
			continue
		}
		for _, name := range f.refColumns {
			f.parent.expose(name)
			if f.parent.fresh[name] == nil || len(f.refColumns) > 1 {
				f.parent.staged = true
			}
		}
	}
}
