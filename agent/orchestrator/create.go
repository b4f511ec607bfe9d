package orchestrator

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/restore"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Create builds an approved plan and returns when the instance accepts connections. It is idempotent by hash: a second
// call waits for the first. After a failure or cancellation, only a record with the reason remains.
func (o *Orchestrator) Create(ctx context.Context, c InstanceConfig, hash string, requestID int64) error {
	if err := checkName(c.Name, o.opts.Reserved()); err != nil {
		return err
	}
	building, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	now := o.opts.timestamp()
	i := &instance{cancel: cancel, done: make(chan struct{}),
		record: record{State: Planned, Config: c, Hash: hash, RequestID: requestID, CreatedAt: now, ClockOffset: clockOffset(c),
			ExpiresAt: now.Add(time.Duration(c.TTLSeconds) * time.Second), MaxSize: c.StorageCapacity.Max}}
	first, err := o.claim(i)
	if err != nil {
		return err
	}

	if first == i {
		if o.open.Err() != nil {
			cancel(errStopping)
		}
		i.err = o.construct(building, i)
		close(i.done)
	} else if err := first.wait(ctx); err != nil {
		return err
	}
	return first.err
}

func (o *Orchestrator) construct(ctx context.Context, i *instance) error {
	name := i.record.Config.Name
	op := o.operations.begin("build", name)
	checkSize := o.throttledSizeCheck(i)
	tooLarge := func() error { // a transient failure to measure the size must not abort a long build
		err := checkSize(ctx)
		if code := sqlerr.Code(err); err == nil || code == sqlerr.ConfigurationLimit || code == sqlerr.DiskFull {
			return err
		}
		o.opts.Log.Debug("could not measure the size of an instance", "instance", name, "error", err)
		return nil
	}
	err := pace.Watch(ctx, watchEvery, tooLarge, func(ctx context.Context) error { return o.buildWithRetries(ctx, i, op) })
	if err != nil {
		err = fmt.Errorf("build predictive instance %q: %w", name, restore.Explain(err))
		err = errors.Join(err, o.discard(i, err))
	}
	op.end(err)
	return err
}

// discard removes a failed build. Its record stays to explain the failure; the name can be used again.
func (s *servers) discard(i *instance, why error) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	i.setServer(nil)
	err := s.backend(&i.record).remove(ctx, &i.record.Config)
	message := sqlerr.From(why).Message
	if detail := sqlerr.From(why).Detail; detail != "" {
		message += ": " + detail
	}
	return errors.Join(err, s.registry.update(i, func(r *record) {
		r.State, r.Message, r.SizeBytes, r.Report = Failed, message, 0, nil
	}))
}

type build struct {
	opts           *Options
	config         InstanceConfig
	op             *operation
	masker         *masking.Masker // nil masks nothing
	server         *host.Server
	searchPath     string            // the database's search_path
	post           string            // path of the post-data dump
	code           map[string]string // SQL of functions, views and generated columns, by name
	policies       []string          // SQL of row security policies
	deniedPolicies []string          // policies changed to deny all rows because of masking

	timedPolicies bool // a row security policy reads the clock

	measurements func() (measurements, error) // waits for startMeasurements
	beforeFinish func() error                 // may be nil
}

func (o *Orchestrator) build(ctx context.Context, i *instance, op *operation) error {
	c := i.record.Config
	if err := o.opts.checkCapacity(c); err != nil {
		return err
	}
	if err := o.checkMemory(c); err != nil {
		return err
	}
	masks, err := o.opts.maskRequests(c.Source)
	if err != nil {
		return err
	}
	if err := o.update(i, func(r *record) {
		r.State = Building
		r.MaskRequests = masks
	}); err != nil {
		return err
	}

	b := &build{opts: &o.opts, config: c, op: op}
	b.beforeFinish = func() error { return o.chooseBaseline(ctx, i, b.server) }
	var run *comparison
	if c.Backtest != nil {
		op.enter("copies for the backtest")
		if run, err = o.measureReferences(ctx, i, &b.config); err != nil {
			return err
		}
	}

	report, err := o.buildServer(ctx, i, b, &i.record)
	if err == nil && run != nil {
		err = o.finishBacktest(ctx, run, b, &report)
	}
	if err != nil {
		return err
	}
	if err := o.checkSize(ctx, i); err != nil {
		return err
	}
	return o.update(i, func(r *record) {
		r.State, r.Message, r.Report = Ready, "", reportRows(b.config, report, r.SizeBytes)
	})
}

// buildServer builds the server of a record, and registers it with the instance so that its size is monitored.
func (s *servers) buildServer(ctx context.Context, i *instance, b *build, r *record) (seed.Report, error) {
	return b.run(ctx, func(ctx context.Context) (*host.Server, error) {
		h, err := s.backend(r).create(ctx, &b.config, b.op.setMessage)
		if err != nil {
			return nil, err
		}
		server := s.opts.serverOn(h, r)
		server.Spec.Nice = s.opts.Nice
		i.setServer(server)
		return server, nil
	})
}

// run creates and loads the server that place returns.
func (b *build) run(ctx context.Context, place func(context.Context) (*host.Server, error)) (report seed.Report, err error) {
	c := b.config
	if !c.planOnly() {
		stop := b.startMeasurements(ctx)
		defer stop()
	}
	if b.masker, err = b.opts.Masking.masker(ctx, c); err != nil {
		return report, err
	}

	defer os.RemoveAll(b.opts.schemaDir(c.Name))
	roles, pre, err := b.schema(ctx)
	if err != nil {
		return report, fmt.Errorf("dump schema: %w", err)
	}
	if err := b.checkClock(pre); err != nil {
		return report, err
	}

	b.op.enter("server")
	if b.server, err = place(ctx); err != nil {
		return report, err
	}
	if err := b.opts.createServer(ctx, b.server, &c); err != nil {
		return report, err
	}

	b.op.enter("schema")
	properties := b.maskProperties(b.opts.Schema.Properties(c.Source))
	b.searchPath = properties.SearchPath()
	notes, err := b.server.Prepare(ctx, c.Name, properties, roles, pre)
	if err != nil {
		return report, err
	}

	fill := b.fill
	if c.planOnly() {
		fill = b.plan
	}
	if report, err = fill(ctx); err != nil {
		return report, err
	}

	for _, n := range notes {
		report.Omit(n.Object, n.Text)
	}
	report.SummarizeOmissions()
	for _, policy := range b.deniedPolicies {
		report.Note(policy, "lets no row through: it depends on masked values")
	}
	for _, object := range properties.Absent {
		report.Note(object, "left out: statements that it rejects on the primary succeed here")
	}
	if pod, ok := b.server.Host.(evictable); ok && pod.Evicted(ctx) { // between two sessions, so no statement failed
		return report, errEvicted
	}

	b.op.enter("finish")
	if b.beforeFinish != nil {
		if err := b.beforeFinish(); err != nil {
			return report, err
		}
	}
	return report, b.server.Finish(ctx, c.Name, properties, c.approvers())
}

// schema copies the dump files, because the source may replace them before the build ends. Values of masked columns in
// the dump are masked.
func (b *build) schema(ctx context.Context) (roles, pre string, err error) {
	if roles, pre, b.post, err = b.opts.Schema.SchemaDump(ctx, b.config.Source); err != nil {
		return "", "", err
	}
	dir := b.opts.schemaDir(b.config.Name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", "", err
	}

	b.code = map[string]string{}
	for i, path := range []*string{&roles, &pre, &b.post} {
		if *path == "" {
			continue
		}
		content, err := os.ReadFile(*path)
		if err != nil {
			return "", "", err
		}
		if i > 0 && b.masker != nil { // roles have no columns
			content = b.maskDump(content)
		}
		*path = filepath.Join(dir, strconv.Itoa(i)+".sql")
		if err := os.WriteFile(*path, content, 0o600); err != nil {
			return "", "", err
		}
	}
	return roles, pre, nil
}

// PinPrefix is the name prefix of the history pins that builds hold. No build outlives its process, so all such pins
// may be removed at startup.
const PinPrefix = "instance:"

// fill loads the existing rows, generates new rows and creates the indexes.
func (b *build) fill(ctx context.Context) (seed.Report, error) {
	c := b.config
	lsn, err := history.ParseLSN(c.DataSeed.LSN)
	if err != nil {
		return seed.Report{}, err
	}
	source, err := b.opts.Source(c.Source)
	if err != nil {
		return seed.Report{}, err
	}

	pin := PinPrefix + c.Name
	if err := source.Store.Pin(ctx, pin, lsn); err != nil {
		return seed.Report{}, err
	}
	defer func() {
		if err := source.Store.Unpin(context.WithoutCancel(ctx), pin); err != nil {
			b.opts.Log.Warn("could not remove a history pin; it will be removed at the next start", "pin", pin, "error", err)
		}
	}()

	relations, err := source.Store.Relations(ctx, lsn)
	if err != nil {
		return seed.Report{}, fmt.Errorf("list captured tables: %w", err)
	}
	var targets map[string]int64
	expected := map[string]int64{}
	for _, g := range c.DataSeed.Growth {
		expected[g.Relation] = g.Rows
	}
	if !c.Horizon.IsZero() && len(expected) > 0 {
		targets = expected
	}

	from := c.PlannedAt
	if c.Backtest != nil {
		from = c.Backtest.Cut
	}
	measured, err := b.measurements()
	if err != nil {
		return seed.Report{}, err
	}

	report, err := seed.Build(ctx, seed.Options{
		Server: b.server, Database: c.Name, SearchPath: b.searchPath, Post: b.post, Relations: relations,
		Store: maskStore(b.masker, source.Store, relations), LSN: lsn, Share: c.DataSeed.Share, Counters: measured.counters,
		Targets: targets, Expected: expected, Deleted: measured.deleted, From: from, To: c.Horizon,
		Rewind: c.Backtest != nil && c.Backtest.Basis == fromCreationTimes, LoadedAt: c.PlannedAt,
		LastWeek: lastWeekRows(c.DataSeed.Growth), Storage: measured.storage, RandomSeed: c.DataSeed.RandomSeed,
		TimedPolicies: b.timedPolicies, LSNAt: source.Store.LSNAt, ExactTargets: c.Volume != "",
		Excluded: source.Excluded, Backdate: c.backdating(),
		Progress: func(phase, object string, done, total int64) { b.op.step(phase, done, total, "rows", object) },
	})

	if measured.storage == nil && source.Statistics != nil && c.Backtest == nil {
		report.Note("", "tables lack the primary's free space and dead rows, because its statistics could not be read")
	}
	if err == nil {
		altered, dropped := source.Store.ChangedSince(lsn)
		for _, table := range altered {
			report.Note(table, "altered or copied again since: the rows lack values written by migrations, such as those of a new column")
		}
		for _, table := range dropped {
			report.Note(table, "not built: the table was dropped since")
		}
	}
	return report, err
}

func reportRows(c InstanceConfig, r seed.Report, size int64) []ReportRow {
	planned := map[string]int64{}
	for _, g := range c.DataSeed.Growth {
		planned[g.Relation] = g.Bytes
	}
	rows := make([]ReportRow, 0, len(r.Rows)+1)
	for _, s := range r.RulesFirst() {
		row := ReportRow{Name: c.Name, Relation: s.Relation, SourceRows: s.SourceRows, ProjectedRows: s.ProjectedRows,
			ActualRows: s.ActualRows, SizeBytes: s.Bytes, CheckName: s.Check, Result: s.Result}
		// Below 1 MB, page granularity and empty indexes dominate the size.
		if bytes := planned[s.Relation]; s.Check == seed.CheckSize && bytes >= 1<<20 {
			row.Result = fmt.Sprintf("%+.0f %% compared with the forecast of %s",
				100*(float64(s.Bytes)/float64(bytes)-1), units.Size(bytes))
		}
		rows = append(rows, row)
	}
	rows = append(rows, maskingRows(c)...)
	return append(rows, ReportRow{Name: c.Name, SourceRows: -1, ProjectedRows: -1, ActualRows: -1, SizeBytes: size,
		CheckName: "instance size",
		Result:    fmt.Sprintf("%s of at most %s", units.Size(size), units.Size(c.StorageCapacity.Max))})
}
