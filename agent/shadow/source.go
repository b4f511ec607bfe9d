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
	"foreshadow/sql/sqlerr"
)

// reader answers what was stored at a time: which tables there were, and with which rows.
type reader struct {
	*state
	*readings
}

// Source gives the DuckDB SELECT that yields a relation under its own column names. It merges first what is not
// merged yet of it, so that the answer holds everything captured up to now; all relations show the same point in
// time. It must be asked for, and its query begun, within a Reading.
func (d reader) Source(ctx context.Context, ref history.Ref) (sql string, err error) {
	return d.fetched(ctx, ofThePast(ref), func(log table.Log) (string, error) { return d.source(ctx, ref, log) })
}

func (d reader) source(ctx context.Context, ref history.Ref, log table.Log) (string, error) {
	d.hold(ctx, ref.AsOf, ref.Since)
	if ref.Versions && ref.Since == (history.AsOf{}) {
		d.hold(ctx, history.AsOf{LSN: 1})
	}
	if ref.Name != "" {
		return d.view(ref)
	}
	d.ask(ref.OID)
	if err := d.mergeFor(ref.OID); err != nil {
		return "", err
	}
	sql, err := d.committed().Rows(log, ref)
	if err == nil && sql != "" && !ofThePast(ref) {
		d.note(ctx, present{ref, sql, d.turns.Load()})
	}
	if err == nil && sql == "" {
		err = sqlerr.New(sqlerr.UndefinedTable, "the table is not captured").
			WithHint("See foreshadow.operations for tables being copied, and foreshadow.capture_status for those left out.")
	}
	return sql, err
}

// Diff gives the SELECT of what differs in a table between two points in time: one row for each key, or for each row
// too many where there is no key. Its columns are change, primary_key, before, after (jsonb) and changed_columns
// (text[]), in PostgreSQL's text forms. The columns that both of them have are compared, by their numbers in the
// catalog.
func (d reader) Diff(ctx context.Context, oid uint32, before, after history.AsOf) (string, error) {
	return d.fetched(ctx, true, func(log table.Log) (string, error) { return d.diff(ctx, oid, before, after, log) })
}

func (d reader) diff(ctx context.Context, oid uint32, before, after history.AsOf, log table.Log) (string, error) {
	d.hold(ctx, before, after)
	d.ask(oid)
	if err := d.mergeFor(oid); err != nil {
		return "", err
	}
	t := d.committed()[oid]
	if t == nil || len(t.Epochs) == 0 {
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "only captured tables can be compared").
			WithHint("Of a partitioned table, compare the partitions.")
	}
	return t.History(log).Diff(before, after)
}

// ofThePast says that other rows are wanted than the current ones.
func ofThePast(ref history.Ref) bool { return ref.Versions || ref.AsOf != (history.AsOf{}) }

// lockFor takes the lock for a reader. One of the past waits for the end of a checkpoint without it, since its queries of the
// log would wait with it, and hold up all others.
func (d reader) lockFor(past bool) {
	if d.mu.Read(); past {
		d.mu.wake()
	}
}

// fetched makes a SELECT under the lock, and then fetches what it reads from the object storage.
func (d reader) fetched(ctx context.Context, past bool, write func(table.Log) (string, error)) (string, error) {
	var files []archive.File
	sql, err := func() (string, error) {
		d.lockFor(past)
		defer d.mu.Unlock() // a statement that panics ends alone
		log := d.history()
		log.Fetch = func(a *table.Away) string {
			f := awayFile(a)
			if !slices.Contains(files, f) {
				files = append(files, f)
			}
			return duckdb.ReadParquet(d.options.away.Path(&f))
		}
		return write(log)
	}()
	if err != nil || len(files) == 0 {
		return sql, err
	}
	return sql, d.options.away.Fetch(ctx, files)
}

// Moment gives a time its position: that of the last commit at or before it, so that all tables of a statement show
// the same one. An LSN is one that a user gave, and becomes the agent's position for it.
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

// At tells which table had a name at a time, and with which columns; nil when none that was captured had it.
func (d reader) At(_ context.Context, n history.Named, a history.AsOf) (*history.Shape, error) {
	d.lockFor(a != history.AsOf{})
	defer d.mu.Unlock()
	return d.committed().At(d.history(), d.parents, n, a)
}

// LSNAt gives the position of the last transaction that had committed at a time, by the primary's clock.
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

// ShapeChanges gives the changes of the schema that showed in the tables' own shapes since capture began, oldest
// first, each under the name that its table had after it. From is when capture began: what tables were like before it
// is not known. Indexes, constraints and defaults do not show in shapes.
func (d reader) ShapeChanges(context.Context) (from time.Time, events []forecast.SchemaEvent, err error) {
	d.mu.Read()
	defer d.mu.Unlock()
	began, events := d.committed().Events()
	return began.Time.UTC(), events, nil
}

//go:embed views/*.sql
var viewFiles embed.FS

// readableMark stands in a view's text for the tables whose changes may be shown.
const readableMark = "/*readable*/"

// shownMark stands in a view's text for whether a change is of such a table. A caller's condition may be computed for
// rows that the view leaves out, and its error would show their values, so these are NULL there.
const shownMark = "/*shown*/"

// keysMark stands in a view's text for the tables whose keys may be shown: how far a sequence has come is data, as it
// is in pg_sequences.
const keysMark = "/*keys*/"

// withinMark stands in a view's text, after a time, for the condition that it may lie in a minute that is to be counted.
const withinMark = "/*within*/"

// within is what withinMark stands for: all of every minute of which a row is wanted.
func within(ref history.Ref, view string) string {
	if view == "change_log" && slices.Contains(ref.Unread, "forecast_run") && slices.Contains(ref.Unread, "surprise") {
		return "IS NULL AND false"
	}
	return fmt.Sprintf("BETWEEN greatest(%s, TIMESTAMPTZ '0001-01-01') - INTERVAL 60 SECOND AND "+
		"least(%s, TIMESTAMPTZ '9999-01-01') + INTERVAL 60 SECOND", cmp.Or(ref.Within.Since, "NULL"),
		cmp.Or(ref.Within.Until, "NULL"))
}

// primaryMark stands in a view's text for the LSN that a change had on the primary.
const primaryMark = "/*primary*/"

// includedViews maps the marks that stand for another view's text to its file.
var includedViews = map[string]string{"/*errors*/": "views/forecast_errors.sql", "/*limits*/": "views/limits_forecast.sql"}

// view gives the SELECT of one of the relations of schema foreshadow that the shadow itself answers.
func (d reader) view(ref history.Ref) (string, error) {
	name := strings.TrimPrefix(ref.Name, "foreshadow.")
	if name == "tables" && !ref.Omissions {
		d.mu.wake()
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
	// whoever may read all tables sees messages too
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
			names[i] = duckdb.Quote(names[i])
		}
		if len(names) > 0 {
			keys = "[" + strings.Join(names, ", ") + "]"
		}
	}
	return strings.TrimSpace(strings.NewReplacer(readableMark, list, shownMark, shown, keysMark, keys, withinMark,
		within(ref, name), primaryMark, primaryLSN(d.Forks())).Replace(string(b))), nil
}

// requestMarks replaces the marks by which views, omissions.sql above all, learn what is asked and by whom.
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
	return strings.NewReplacer("/*private*/", private, "/*relation*/", duckdb.Quote(name),
		"/*approver*/", fmt.Sprint(ref.Approver), "/*restricted*/", fmt.Sprint(ref.Readable != nil),
		"/*expired*/", fmt.Sprint(expired), "/*since*/", cmp.Or(ref.Within.Since, "NULL"))
}

// tablesView lists the captured tables with their counts as they are now.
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
