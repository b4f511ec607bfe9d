package shadow

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// reader generates the SELECT for a relation's rows as of a point in time.
type reader struct {
	options  *Options
	mu       *writerLock
	file     *dbFile
	journal  *journal
	tables   *registry
	gaps     *gapLog
	merger   *merger
	readings *readings
}

// Source returns the DuckDB SELECT for a relation, with the relation's column names. It first merges pending changes,
// so that all relations show the same, latest point in time. Call it and start the query in one Reading context.
func (rd *reader) Source(ctx context.Context, ref history.Ref) (sql string, err error) {
	return rd.fetched(ctx, readsHistory(ref), func(log table.Log) (string, error) { return rd.source(ctx, ref, log) })
}

func (rd *reader) source(ctx context.Context, ref history.Ref, log table.Log) (string, error) {
	rd.readings.hold(ctx, ref.AsOf, ref.Since)
	if ref.Versions && ref.Since == (history.AsOf{}) {
		rd.readings.hold(ctx, history.AsOf{LSN: 1})
	}
	if ref.Name != "" {
		return rd.view(ref)
	}
	rd.merger.noteRead(ref.OID)
	if err := rd.merger.mergeFor(ref.OID); err != nil {
		return "", err
	}
	sql, err := rd.tables.committed().Rows(log, ref)
	if err == nil && sql != "" && !readsHistory(ref) {
		rd.readings.note(ctx, currentSource{ref, sql, rd.tables.sourceChanges.Load()})
	}
	if err == nil && sql == "" {
		err = sqlerr.New(sqlerr.UndefinedTable, "the table is not captured").
			WithHint("See foreshadow.operations for tables being copied, and foreshadow.capture_status for those left out.")
	}
	return sql, err
}

// Diff returns a SELECT that compares a table at two times. It yields one row per changed key or, if there is no key,
// per unmatched row. Its columns are change, primary_key, before, after (jsonb) and changed_columns (text[]), in text
// format. Only columns that exist at both times are compared, matched by attribute number.
func (rd *reader) Diff(ctx context.Context, oid uint32, before, after history.AsOf) (string, error) {
	return rd.fetched(ctx, true, func(log table.Log) (string, error) { return rd.diff(ctx, oid, before, after, log) })
}

func (rd *reader) diff(ctx context.Context, oid uint32, before, after history.AsOf, log table.Log) (string, error) {
	rd.readings.hold(ctx, before, after)
	rd.merger.noteRead(oid)
	if err := rd.merger.mergeFor(oid); err != nil {
		return "", err
	}
	t := rd.tables.committed()[oid]
	if t == nil || len(t.Epochs) == 0 {
		return "", sqlerr.New(sqlerr.FeatureNotSupported, "only captured tables can be compared").
			WithHint("For a partitioned table, compare its partitions.")
	}
	return t.History(log).Diff(before, after)
}

func readsHistory(ref history.Ref) bool { return ref.Versions || ref.AsOf != (history.AsOf{}) }

// fetched generates a SELECT under the lock, then fetches the files that it reads from object storage.
func (rd *reader) fetched(ctx context.Context, past bool, write func(table.Log) (string, error)) (string, error) {
	var files []archive.File
	sql, err := func() (string, error) {
		rd.mu.ReadFor(past)
		defer rd.mu.Unlock() // a panic must not leave the lock held
		log := rd.tables.history()
		log.Fetch = func(a *table.OffloadedFile) string {
			f := offloadedFile(a)
			if !slices.Contains(files, f) {
				files = append(files, f)
			}
			return duckdb.ReadParquet(rd.options.offloadCache.Path(&f))
		}
		return write(log)
	}()
	if err != nil || len(files) == 0 {
		return sql, err
	}
	return sql, rd.options.offloadCache.Fetch(ctx, files)
}

//go:embed views/*.sql
var viewFiles embed.FS

// readableMark is the placeholder in a view for the tables whose changes may be shown.
const readableMark = "/*readable*/"

// shownMark is the placeholder for whether a change may be shown. Hidden values must be NULL, because DuckDB may
// evaluate a user's condition before it filters out hidden rows, and an error could then reveal their values.
const shownMark = "/*shown*/"

// keysMark is the placeholder for the tables whose key values may be shown. As in pg_sequences, they need privileges.
const keysMark = "/*keys*/"

// withinMark is the placeholder for a range condition on the time expression that precedes it.
const withinMark = "/*within*/"

// within returns the condition for withinMark. It widens the range by a minute so that no minute is cut off.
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
func (rd *reader) view(ref history.Ref) (string, error) {
	name := strings.TrimPrefix(ref.Name, "foreshadow.")
	if name == "tables" && !ref.Omissions {
		rd.mu.waitWritable()
		if !rd.journal.open {
			if err := rd.merger.mergeAll(); err != nil {
				return "", err
			}
		}
		return rd.tablesView(ref), nil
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
	b = []byte(rd.requestMarks(ref, name).Replace(string(b)))
	// A user who may read all tables also sees logical decoding messages, which belong to no table.
	list, shown, keys := fmt.Sprintf("SELECT DISTINCT oid FROM shapes UNION ALL SELECT %d", noTable), "true", "['*']"
	if ref.Readable != nil {
		list, keys = "NULL", "['']"
		earlier := ""
		for _, oid := range ref.Readable {
			list += fmt.Sprintf(", %d", oid)
			if t := rd.tables.committed()[oid]; t != nil && t.Before > 0 {
				earlier += fmt.Sprintf(" AND NOT (l.oid = %d AND l.lsn <= %d)", oid, uint64(t.Before))
			}
		}
		shown = "l.oid IN (" + list + ")" + earlier
		names := rd.tables.committed().Names(func(t *table.Table) bool { return slices.Contains(ref.Readable, t.OID) })
		names = append(names, rd.tables.parents.Names(ref.Readable)...)
		for i := range names {
			names[i] = quote.Standard(names[i])
		}
		if len(names) > 0 {
			keys = "[" + strings.Join(names, ", ") + "]"
		}
	}
	return strings.TrimSpace(strings.NewReplacer(readableMark, list, shownMark, shown, keysMark, keys, withinMark,
		within(ref, name), primaryMark, primaryLSN(rd.gaps.summary.Load().Forks)).Replace(string(b))), nil
}

// requestMarks replaces the placeholders that describe the request and the user, mainly in omissions.sql.
func (rd *reader) requestMarks(ref history.Ref, name string) *strings.Replacer {
	expired := int64(0) // the time before which changes have expired, in microseconds
	for _, t := range rd.tables.committed() {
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
func (rd *reader) tablesView(ref history.Ref) string {
	parts := []string{"SELECT NULL::VARCHAR AS relation, NULL::UINTEGER AS oid, NULL::INTEGER AS schema_version, " +
		"NULL::VARCHAR AS replica_identity, " +
		"NULL::BIGINT AS rows, NULL::BIGINT AS versions, NULL::UBIGINT AS folded_lsn, NULL::VARCHAR AS note WHERE false"}
	var oids []uint32
	for oid := range rd.tables.committed() {
		if ref.Readable == nil || slices.Contains(ref.Readable, oid) {
			oids = append(oids, oid)
		}
	}
	slices.Sort(oids)
	for _, oid := range oids {
		t := rd.tables.committed()[oid]
		if len(t.Epochs) == 0 {
			continue
		}
		parts = append(parts, t.Summary(rd.journal.pos.merged))
	}
	return strings.Join(parts, " UNION ALL ")
}
