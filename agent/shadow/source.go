package shadow

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/forecast"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// reader reads the tables and their rows as of a point in time.
type reader struct {
	*state
	*readings
}

// Source returns the DuckDB SELECT for a relation, with the relation's column names. It first merges pending changes,
// so that all relations show the same, latest point in time. Call it and start its query within a Reading.
func (d reader) Source(ctx context.Context, ref history.Ref) (sql string, err error) {
	return d.fetched(ctx, readsHistory(ref), func(log table.Log) (string, error) { return d.source(ctx, ref, log) })
}

func (d reader) source(ctx context.Context, ref history.Ref, log table.Log) (string, error) {
	d.hold(ctx, ref.AsOf, ref.Since)
	if ref.Versions && ref.Since == (history.AsOf{}) {
		d.hold(ctx, history.AsOf{LSN: 1})
	}
	if ref.Name != "" {
		return d.view(ref)
	}
	d.noteRead(ref.OID)
	if err := d.mergeFor(ref.OID); err != nil {
		return "", err
	}
	sql, err := d.committed().Rows(log, ref)
	if err == nil && sql != "" && !readsHistory(ref) {
		d.note(ctx, currentSource{ref, sql, d.sourceChanges.Load()})
	}
	if err == nil && sql == "" {
		err = sqlerr.New(sqlerr.UndefinedTable, "the table is not captured").
			WithHint("See foreshadow.operations for tables being copied, and foreshadow.capture_status for those left out.")
	}
	return sql, err
}

// Diff returns a SELECT of a table's differences between two points in time: one row per key or, without a key, per
// surplus row. Its columns are change, primary_key, before, after (jsonb) and changed_columns (text[]), in text format.
// Only columns that exist at both times are compared, matched by attribute number.
func (d reader) Diff(ctx context.Context, oid uint32, before, after history.AsOf) (string, error) {
	return d.fetched(ctx, true, func(log table.Log) (string, error) { return d.diff(ctx, oid, before, after, log) })
}

func (d reader) diff(ctx context.Context, oid uint32, before, after history.AsOf, log table.Log) (string, error) {
	d.hold(ctx, before, after)
	d.noteRead(oid)
	if err := d.mergeFor(oid); err != nil {
		return "", err
	}
	t := d.committed()[oid]
	if t == nil || len(t.Epochs) == 0 {
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "only captured tables can be compared").
			WithHint("For a partitioned table, compare its partitions.")
	}
	return t.History(log).Diff(before, after)
}

func readsHistory(ref history.Ref) bool { return ref.Versions || ref.AsOf != (history.AsOf{}) }

// lockFor acquires the lock for a reader. A reader of history first waits for a running checkpoint, because its change
// log queries would otherwise wait while holding the lock.
func (d reader) lockFor(past bool) {
	if d.mu.Read(); past {
		d.mu.waitWritable()
	}
}

// fetched generates a SELECT under the lock, then fetches the files that it reads from object storage.
func (d reader) fetched(ctx context.Context, past bool, write func(table.Log) (string, error)) (string, error) {
	var files []archive.File
	sql, err := func() (string, error) {
		d.lockFor(past)
		defer d.mu.Unlock() // a panic must not leave the lock held
		log := d.history()
		log.Fetch = func(a *table.OffloadedFile) string {
			f := offloadedFile(a)
			if !slices.Contains(files, f) {
				files = append(files, f)
			}
			return duckdb.ReadParquet(d.options.offloadCache.Path(&f))
		}
		return write(log)
	}()
	if err != nil || len(files) == 0 {
		return sql, err
	}
	return sql, d.options.offloadCache.Fetch(ctx, files)
}

// Moment resolves a time to the LSN of the last commit at or before it, so that all tables of a statement agree. An LSN
// given by a user is converted to the agent's LSN.
func (d reader) Moment(_ context.Context, a history.AsOf) (_ history.AsOf, err error) {
	if a.Time.IsZero() {
		a.LSN, err = d.Forks().Resolve(a.LSN)
		return a, err
	}
	d.lockFor(true)
	defer d.mu.Unlock()
	if err := table.RefuseFuture(a); err != nil {
		return a, err
	}
	at, err := d.history().LastCommit(a.Time)
	a.LSN = at
	return a, err
}

// At returns the table that had a name at a point in time, with its columns, or nil if no captured table had the name.
func (d reader) At(_ context.Context, n history.Named, a history.AsOf) (*history.Shape, error) {
	d.lockFor(a != history.AsOf{})
	defer d.mu.Unlock()
	return d.committed().At(d.history(), d.parents, n, a)
}

// LSNAt returns the LSN of the last commit at or before a time on the primary's clock.
func (d reader) LSNAt(_ context.Context, at time.Time) (history.LSN, error) {
	d.lockFor(true)
	defer d.mu.Unlock()
	lsn, err := d.history().LastCommit(at)
	if err == nil && lsn == 0 {
		err = sqlerr.New(sqlerr.SnapshotTooOld, "no history before %s",
			at.UTC().Format(time.RFC3339)).WithHint("Use a later time.")
	}
	return lsn, err
}

// ShapeChanges returns the changes of table definitions since capture began at from, oldest first. Each uses the
// table's name after the change. Indexes, constraints and defaults are not tracked.
func (d reader) ShapeChanges(context.Context) (from time.Time, events []forecast.SchemaEvent, err error) {
	d.mu.Read()
	defer d.mu.Unlock()
	began, events := d.committed().Events()
	return began.Time.UTC(), events, nil
}

//go:embed views/*.sql
var viewFiles embed.FS

// readableMark is the placeholder in a view for the tables whose changes may be shown.
const readableMark = "/*readable*/"

// shownMark is the placeholder for whether a change may be shown. Hidden values must be NULL, because a user's
// condition may be evaluated on filtered rows and reveal their values in an error.
const shownMark = "/*shown*/"

// keysMark is the placeholder for the tables whose keys may be shown. As in pg_sequences, a sequence's value is data.
const keysMark = "/*keys*/"

// withinMark is the placeholder for a range condition on the time expression that precedes it.
const withinMark = "/*within*/"

// within returns the condition for withinMark. It covers each requested minute completely.
func within(ref history.Ref, view string) string {
	if view == "change_log" && slices.Contains(ref.Unread, "forecast_run") && slices.Contains(ref.Unread, "surprise") {
		return "IS NULL AND false"
	}
	return fmt.Sprintf("BETWEEN greatest(%s, TIMESTAMPTZ '0001-01-01') - INTERVAL 60 SECOND AND "+
		"least(%s, TIMESTAMPTZ '9999-01-01') + INTERVAL 60 SECOND", cmp.Or(ref.Within.Since, "NULL"),
		cmp.Or(ref.Within.Until, "NULL"))
}

// primaryMark is the placeholder for a change's LSN on the primary.
const primaryMark = "/*primary*/"

// includedViews maps placeholders to the view files that replace them.
var includedViews = map[string]string{"/*errors*/": "views/forecast_errors.sql", "/*limits*/": "views/limits_forecast.sql"}

// view returns the SELECT for a relation of schema foreshadow that the shadow provides.
func (d reader) view(ref history.Ref) (string, error) {
	name := strings.TrimPrefix(ref.Name, "foreshadow.")
	if name == "tables" && !ref.Omissions {
		d.mu.waitWritable()
		if !d.open {
			if err := d.mergeAll(); err != nil {
				return "", err
			}
		}
		return d.tablesView(ref), nil
	}
	file := name
	if ref.Omissions {
		file = "omissions"
	}
	b, err := viewFiles.ReadFile("views/" + file + ".sql")
	if err != nil {
		return "", sqlerr.New(sqlerr.UndefinedTable, "relation \"foreshadow.%s\" does not exist", name)
	}
	for mark, file := range includedViews {
		included, err := viewFiles.ReadFile(file)
		if err != nil {
			return "", err
		}
		b = bytes.Replace(b, []byte(mark), included, 1)
	}
	b = []byte(d.requestMarks(ref, name).Replace(string(b)))
	// A user who may read all tables also sees messages.
	list, shown, keys := fmt.Sprintf("SELECT DISTINCT oid FROM shapes UNION ALL SELECT %d", noTable), "true", "['*']"
	if ref.Readable != nil {
		list, keys = "NULL", "['']"
		earlier := ""
		for _, oid := range ref.Readable {
			list += fmt.Sprintf(", %d", oid)
			if t := d.committed()[oid]; t != nil && t.Before > 0 {
				earlier += fmt.Sprintf(" AND NOT (l.oid = %d AND l.lsn <= %d)", oid, uint64(t.Before))
			}
		}
		shown = "l.oid IN (" + list + ")" + earlier
		names := d.committed().Names(func(t *table.Table) bool { return slices.Contains(ref.Readable, t.OID) })
		names = append(names, d.parents.Names(ref.Readable)...)
		for i := range names {
			names[i] = quote.Standard(names[i])
		}
		if len(names) > 0 {
			keys = "[" + strings.Join(names, ", ") + "]"
		}
	}
	return strings.TrimSpace(strings.NewReplacer(readableMark, list, shownMark, shown, keysMark, keys, withinMark,
		within(ref, name), primaryMark, primaryLSN(d.Forks())).Replace(string(b))), nil
}

// requestMarks replaces the placeholders that describe the request and the user, mainly in omissions.sql.
func (d reader) requestMarks(ref history.Ref, name string) *strings.Replacer {
	expired := int64(0) // the time before which changes have expired, in microseconds
	for _, t := range d.committed() {
		if t.Expired > 0 {
			expired = max(expired, t.SinceTime.UnixMicro())
		}
	}
	private := "'key.'" // the prefix of the series that require SELECT on their table
	if ref.Approver {
		private = "'key.column_'"
	}
	return strings.NewReplacer("/*private*/", private, "/*relation*/", quote.Standard(name),
		"/*approver*/", fmt.Sprint(ref.Approver), "/*restricted*/", fmt.Sprint(ref.Readable != nil),
		"/*expired*/", fmt.Sprint(expired), "/*since*/", cmp.Or(ref.Within.Since, "NULL"))
}

// tablesView returns a SELECT of the captured tables with their current counts.
func (d reader) tablesView(ref history.Ref) string {
	parts := []string{"SELECT NULL::VARCHAR AS relation, NULL::UINTEGER AS oid, NULL::INTEGER AS schema_version, " +
		"NULL::VARCHAR AS replica_identity, " +
		"NULL::BIGINT AS rows, NULL::BIGINT AS versions, NULL::UBIGINT AS folded_lsn, NULL::VARCHAR AS note WHERE false"}
	var oids []uint32
	for oid := range d.committed() {
		if ref.Readable == nil || slices.Contains(ref.Readable, oid) {
			oids = append(oids, oid)
		}
	}
	slices.Sort(oids)
	for _, oid := range oids {
		t := d.committed()[oid]
		if len(t.Epochs) == 0 {
			continue
		}
		parts = append(parts, t.Summary(d.pos.merged))
	}
	return strings.Join(parts, " UNION ALL ")
}
