package dump

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/printable"
	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

// restorer runs a dump in an empty database. Unlike package restore, it streams rows, and stops at the first error
// that could change a verdict. Unlike psql, it runs no backslash commands.
type restorer struct {
	dump     *Dump
	conn     *pgx.Conn // as superuser
	workers  *workers
	progress *pace.Progress

	hasTriggers *bool // nil if a statement may have changed that

	rows              atomic.Int64
	knownRoles        map[string]bool
	promotedRoles     map[string]bool
	createdRoles      []string
	createdSchemas    []string
	failedExtensions  []string // installed on this host; each with its error
	omittedKinds      []string
	missingExtensions []string
	omittedTables     []string // of missing extensions
	skipReasons       []string
}

// Restore restores and analyzes the dump as a superuser, and prints its progress. The remarks say what it has left out or changed.
func (d *Dump) Restore(ctx context.Context, conn *pgx.Conn, out io.Writer) (remarks []string, err error) {
	start := time.Now()
	r := &restorer{dump: d, conn: conn, progress: pace.NewProgress(out),
		knownRoles: map[string]bool{}, promotedRoles: map[string]bool{}}
	if r.workers, err = startWorkers(ctx, conn.Config()); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer r.workers.close(ctx)
	defer cancel()

	if err := r.run(ctx, "SET synchronous_commit = off"); err != nil {
		return nil, err
	}
	if err := r.runAll(ctx); err != nil {
		return nil, err
	}
	if err := r.run(ctx, "RESET SESSION AUTHORIZATION"); err != nil {
		return nil, err
	}
	if err := r.demoteOwners(ctx); err != nil {
		return nil, err
	}

	if r.rows.Load() == 0 {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "%s has no rows, so every query and migration would be fast", d.name).
			WithHint("Run pg_dump without --schema-only.")
	}
	if err := r.analyze(ctx); err != nil {
		return nil, err
	}

	unpopulatedViews, err := catalog.Values[string](ctx, conn, unpopulatedViewsSQL)
	if err != nil {
		return nil, err
	}

	fmt.Fprintf(out, "restored %d rows from %s in %.1f s\n", r.rows.Load(), d.name, time.Since(start).Seconds())
	if len(r.createdRoles) > 0 {
		fmt.Fprintf(out, "  %s\n", printable.List("roles created", r.createdRoles))
	}
	return slices.DeleteFunc([]string{
		printable.List("schemas created for extensions", r.createdSchemas),
		printable.List("left out", r.omittedKinds),
		printable.List("extensions that this host lacks", r.missingExtensions),
		printable.List("extensions that could not be created", r.failedExtensions),
		printable.List("rows of their tables left out", r.omittedTables),
		printable.List("statements skipped because", r.skipReasons),
		printable.List("materialized views not populated", unpopulatedViews),
	}, func(remark string) bool { return remark == "" }), nil
}

func (r *restorer) runAll(ctx context.Context) error {
	var pending strings.Builder // the text after the last complete statement
	hasEntries := r.dump.Major == 0
	hasTrailer := false
	isInString := false // avoids scanning a long value again at each of its lines
	for {
		line, err := r.dump.readLine()
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		pending.WriteString(line)
		isLast := err != nil
		isInString = isInString && !strings.Contains(strings.ReplaceAll(line, "''", ""), "'")
		mayEndStatement := !isInString && strings.HasSuffix(strings.TrimSpace(line), ";")
		if !isLast && !mayEndStatement {
			continue
		}

		statements, isComplete, err := splitStatements(pending.String())
		if err != nil {
			return err
		}
		if isComplete {
			hasEntries = hasEntries || strings.Contains(pending.String(), "\n-- Name: ")
			hasTrailer = isAfterTrailer(pending.String(), hasTrailer)
			for _, sql := range statements {
				if isCleanup := !hasEntries && cleanupStatement.MatchString(sql); isCleanup {
					continue
				}
				if err := r.run(ctx, sql); err != nil {
					return err
				}
			}
		}

		if isLast {
			lacksTrailer := r.dump.Major != 0 && !hasTrailer
			if !isComplete || lacksTrailer {
				return r.dump.truncated()
			}
			return nil
		}
		if isComplete {
			pending.Reset()
		}
		isInString = endsInString(pending.String())
	}
}

// isAfterTrailer reports whether the last output of pg_dump is complete after text, given whether it was so before.
// Users append statements to a dump, or another dump.
func isAfterTrailer(text string, wasAfter bool) bool {
	header := strings.LastIndex(text, "\n-- Dumped from database version ")
	trailer := strings.LastIndex(text, dumpTrailer)
	staysAfter := wasAfter && header < 0
	return trailer > header || staysAfter
}

// splitStatements omits comments, and the backslash commands that pg_dump writes.
func splitStatements(text string) (statements []string, isComplete bool, err error) {
	for before, sql := range lexer.Statements(text + "\n") {
		for _, command := range backslashCommand.FindAllString(before, -1) {
			if !slices.Contains([]string{`\c`, `\connect`, `\encoding`, `\restrict`, `\unrestrict`}, command) {
				return nil, false, sqlerr.New(sqlerr.FeatureNotSupported, "the dump has the psql command %s", command).
					WithHint("To run a script with psql, give it to --init, and add --instance trial.")
			}
		}
		isComplete = sql == ""
		if !isComplete {
			statements = append(statements, sql)
		}
	}
	return statements, isComplete, nil
}

func (r *restorer) run(ctx context.Context, sql string) error {
	sql = restore.WithoutInternalOptions(sql)
	if sql == "" || needlessStatement.MatchString(sql) {
		return nil
	}
	if r.dump.Major != 0 && r.dump.Major < 18 {
		sql = restore.WithSeparateNotNull(sql)
	}
	if r.dump.isUTF16 && strings.HasPrefix(sql, "SET client_encoding ") {
		sql = "SET client_encoding = 'UTF8'"
	}
	if kind := omittedKind(sql); kind != "" {
		r.omittedKinds = append(r.omittedKinds, kind)
		return nil
	}
	if copyStatement.MatchString(sql) {
		return r.checkResult(sql, r.copyRows(ctx, sql))
	}

	r.hasTriggers = nil
	if tables := tablesOfWork(sql); tables != nil && r.mayUseWorkers() {
		return r.enqueue(ctx, sql, tables)
	}
	if err := r.awaitWorkers(ctx); err != nil {
		return err
	}
	if e, ok := parseExtension(sql); ok {
		if isAvailable, err := r.prepareExtension(ctx, e); !isAvailable {
			return err
		}
	}
	if err := r.prepareRoles(ctx, sql); err != nil {
		return err
	}

	tag, err := r.conn.Exec(ctx, renameDatabase(sql, r.conn.Config().Database))
	if tag.Insert() {
		r.rows.Add(tag.RowsAffected())
	}
	if err == nil && sessionStatement.MatchString(sql) {
		r.workers.settings = append(r.workers.settings, sql)
	}
	r.printRows()
	return r.checkResult(sql, err)
}

// mayUseWorkers reports whether other sessions see all that the dump has created so far.
func (r *restorer) mayUseWorkers() bool {
	return r.dump.Major != 0 && r.conn.PgConn().TxStatus() == 'I'
}

// enqueue gives an index or a constraint to the workers, once they have loaded all rows.
func (r *restorer) enqueue(ctx context.Context, sql string, tables []string) error {
	if len(r.workers.latest) == 0 {
		if err := r.awaitWorkers(ctx); err != nil {
			return err
		}
		r.progress.Print("restoring: indexes and constraints")
	}
	r.workers.enqueue(ctx, sql, tables)
	return nil
}

// awaitWorkers waits for their jobs, and repeats the failed ones. The locks on partitions can cause deadlocks, and a constraint
// can read a table that another worker was still loading.
func (r *restorer) awaitWorkers(ctx context.Context) error {
	for _, f := range r.workers.wait() {
		if err := r.checkResult(f.sql, f.job(r.conn)); err != nil {
			return err
		}
	}
	return nil
}

// checkResult returns the error for a failed statement, unless the restore can continue without it.
func (r *restorer) checkResult(sql string, err error) error {
	rejection, isRejected := errors.AsType[*pgconn.PgError](err)
	if !isRejected {
		return err
	}
	if !r.conn.IsClosed() && r.skip(sql, rejection) {
		return nil
	}
	return sqlerr.New(rejection.Code, "could not restore %s: %s\n  in: %s", r.dump.name, reasonOf(rejection, sql),
		printable.Line(withoutRows(sql), 100)).WithHint("%s", r.hintFor(rejection))
}

// hintFor says what to do about a rejected statement that ends the restore. It is not known which extension defines a
// missing object, so the advice on extensions is conditional.
func (r *restorer) hintFor(rejection *pgconn.PgError) string {
	if isConnectionError := strings.HasPrefix(rejection.Code, "08"); isConnectionError {
		return "The temporary primary cannot connect to other servers. Remove the constraint or index that needs one from the dump."
	}
	if !isUndefined(rejection) {
		return "Correct the dump, or leave the object out of it, as with pg_dump --exclude-table."
	}

	hint := "The dump must contain every object that it refers to."
	if r.dump.Major != 0 {
		hint += " If pg_dump had --schema or --table, add --extension='*' and the missing schemas or tables."
	}
	if len(r.missingExtensions) > 0 {
		hint += " If the object belongs to an extension, install that. This host lacks: " +
			strings.Join(r.missingExtensions, ", ") + "."
	}
	if len(r.failedExtensions) > 0 {
		hint += " These extensions could not be created: " + strings.Join(r.failedExtensions, ", ") + "."
	}
	return hint
}

// analyze vacuums and analyzes the tables, as autovacuum has done in production.
func (r *restorer) analyze(ctx context.Context) error {
	statements, err := catalog.Values[string](ctx, r.conn, analyzeSQL, len(r.workers.all))
	if err != nil {
		return err
	}
	r.progress.Print("restoring: analyzing the tables")
	for _, sql := range statements {
		r.workers.enqueue(ctx, sql, nil)
	}
	if failures := r.workers.wait(); len(failures) > 0 {
		return fmt.Errorf("analyze the restored tables: %w", restore.Explain(failures[0].err))
	}
	return nil
}
