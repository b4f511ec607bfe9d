package release

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/rehearsal"
	"foreshadow/cluster/pace"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"
)

// migrate runs the script or the client's command on the candidate, and reports its steps. idle is the WAL rate of the
// load alone, in bytes per second.
func (t *release) migrate(ctx context.Context, idle float64) error {
	t.step("migration", 0, int64(len(t.script.Parts())), "statements")
	owner, err := t.candidate.Connect(ctx, t.candidate.Name)
	if err != nil {
		return err
	}
	defer owner.Close(context.WithoutCancel(ctx))

	privileges, err := t.readPrivileges(ctx, owner)
	if err != nil {
		return err
	}

	disk := &diskWatch{files: t.candidate}
	stopDisk, err := disk.start(ctx)
	if err != nil {
		return fmt.Errorf("measure disk space: %w", err)
	}
	locks := newLockWatch(owner, t.sessions(), idle, func(pid uint32) host.CPUTimes {
		times, _ := t.candidate.CPUTimes(ctx, pid) // without them, a lock is judged by the clock alone
		return times
	})
	stopLocks := locks.start(ctx)

	script := &migration{locks: locks, retries: t.options.retries, pause: time.Second}
	if t.command != nil {
		err = t.runCommand(ctx, locks)
	} else {
		err = t.runScript(ctx, script)
	}
	stopLocks()
	if err = errors.Join(err, stopDisk(), locks.err); err != nil {
		return fmt.Errorf("run the migration: %w", err)
	}

	locks.fill(t.report.Steps, t.rate())
	t.strongest = locks.strongest
	t.holds = slices.SortedFunc(maps.Values(locks.holds), func(a, b lockHold) int { return cmp.Compare(a.oid, b.oid) })
	t.report.Needs = disk.needs(t.report.Steps, t.runner.ReplayRate())
	t.timed = script.timed(t.report.Steps, t.runner.Now().UTC())
	return t.checkPrivileges(ctx, owner, privileges)
}

// runScript runs the script with m and adds its steps to the report.
func (t *release) runScript(ctx context.Context, m *migration) (err error) {
	if m.conn, err = t.candidate.ConnectAs(ctx, t.Role, t.candidate.Name); err != nil {
		return err
	}
	defer m.conn.Close(context.WithoutCancel(ctx))

	if m.planned, err = estimateWork(ctx, t.script, m.conn); err != nil && ctx.Err() == nil {
		t.runner.Log.Warn("could not estimate the work of a migration; its timings will not be used for calibration",
			"error", err)
	}
	m.parts = t.script.Parts()
	m.singleTransaction = t.options.singleTransaction(m.parts)
	t.refused, err = m.run(ctx)
	t.report.Steps, t.refusedStep = m.steps, len(m.steps)-1

	if t.refused != nil && t.script.OmissionExplains(t.refused.Code) {
		t.refused, t.stopped = nil, true
		m.steps[t.refusedStep].Verdict = ""
		m.planned = nil // the failed statement did only a part of its work
	}
	if t.refused == nil && t.script.OmitsStep() {
		t.report.Steps = append(t.report.Steps, rehearsal.NewCheck("omitted step", rehearsal.Unknown, risk.OmittedReason))
	}
	if m.uncommitted {
		t.report.Steps = append(t.report.Steps,
			rehearsal.NewCheck("commit", rehearsal.Unknown, "the script ends a transaction without committing it"))
	}
	return err
}

// migration runs a script as a migration tool would, and measures each statement.
type migration struct {
	parts             []risk.Part
	planned           []risk.Work // per part; empty if unknown
	singleTransaction bool        // wrap the script in one transaction
	retries           int
	pause             time.Duration // delay before a retry

	conn   *pgx.Conn // runs the script
	locks  *lockWatch
	steps  []rehearsal.Step
	partOf []int // for each step, an index in parts

	uncommitted bool // the script rolled back, or ended inside a transaction
}

// retryableCodes lists the errors that migration tools retry: lock timeout, deadlock and serialization failure.
var retryableCodes = []string{"55P03", "40P01", "40001"}

// run runs the script. It returns a statement's error as refused, and errors unrelated to the migration as err. A
// transaction that fails with a retryable error is restarted from its beginning.
func (m *migration) run(ctx context.Context) (refused *pgconn.PgError, err error) {
	tries, first := 0, 0
	for i := 0; i < len(m.parts); i++ {
		if m.idleSession() {
			first = i
			if m.singleTransaction && i == 0 {
				if _, err := m.conn.Exec(ctx, "BEGIN"); err != nil {
					return nil, err
				}
			}
		}

		err := m.statement(ctx, i, tries)
		if err == nil && i == len(m.parts)-1 && m.singleTransaction && !m.idleSession() {
			err = m.control(ctx, "COMMIT")
		}
		if err == nil {
			continue
		}
		if !errors.As(err, &refused) {
			return nil, err
		}

		m.blame(refused)
		if m.conn.IsClosed() || tries == m.retries || !slices.Contains(retryableCodes, refused.Code) {
			return refused, m.abandon(ctx)
		}
		if err := m.abandon(ctx); err != nil {
			return nil, err
		}
		if !pace.Sleep(ctx, m.pause) {
			return nil, ctx.Err()
		}
		tries, i, refused = tries+1, first-1, nil
	}
	m.uncommitted = m.uncommitted || !m.idleSession()
	return nil, m.abandon(ctx)
}

func (m *migration) idleSession() bool { return m.conn.PgConn().TxStatus() == 'I' }

// abandon rolls back any open transaction, as the end of a tool's session would.
func (m *migration) abandon(ctx context.Context) error {
	if m.conn.IsClosed() || m.idleSession() {
		m.locks.endTransaction(ctx, m.conn.PgConn().PID())
		return nil
	}
	return m.control(ctx, "ROLLBACK")
}

// statement runs one statement. Outside a transaction it adds an explicit one, so that the locks can be observed before
// they are released.
func (m *migration) statement(ctx context.Context, part, tries int) error {
	p := m.parts[part]
	if p.Control {
		m.uncommitted = m.uncommitted || p.RollsBack
		return m.control(ctx, p.Text)
	}

	step := rehearsal.Step{Phase: "migration", Text: p.Text}
	if tries > 0 {
		step.Phase = fmt.Sprintf("migration, try %d", tries+1)
	}
	m.steps = append(m.steps, step)
	m.partOf = append(m.partOf, part)
	own := m.idleSession() && !p.Alone && !p.Code
	if own {
		if _, err := m.conn.Exec(ctx, "BEGIN"); err != nil {
			return err
		}
	}

	m.locks.begin(ctx, m.conn.PgConn().PID(), len(m.steps)-1)
	begun := time.Now()
	err := m.send(ctx, p)
	m.steps[len(m.steps)-1].Duration = rehearsal.Milliseconds(time.Since(begun))
	m.locks.poll(ctx)
	switch {
	case err != nil:
		return err
	case own:
		return m.control(ctx, "COMMIT")
	case m.idleSession():
		m.locks.endTransaction(ctx, m.conn.PgConn().PID())
	}
	return nil
}

// control runs a transaction control statement, which is not reported as a step.
func (m *migration) control(ctx context.Context, sql string) error {
	if _, err := m.conn.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol); err != nil {
		return err
	}
	if m.idleSession() {
		m.locks.endTransaction(ctx, m.conn.PgConn().PID())
	}
	return nil
}

func (m *migration) send(ctx context.Context, p risk.Part) error {
	if p.Data != "" {
		_, err := m.conn.PgConn().CopyFrom(ctx, strings.NewReader(p.Data), p.Text)
		return err
	}
	results, err := m.conn.PgConn().Exec(ctx, p.Text).ReadAll()
	for _, result := range results {
		m.locks.recordRows(m.conn.PgConn().PID(), p.Text, result.CommandTag)
	}
	return err
}

// blame attributes an error to the last step. That includes errors raised at COMMIT.
func (m *migration) blame(e *pgconn.PgError) {
	if len(m.steps) == 0 {
		m.steps = append(m.steps, rehearsal.Step{Phase: "migration", Text: m.parts[0].Text})
	}
	s := &m.steps[len(m.steps)-1]
	s.Verdict, s.Detail = rehearsal.Fail, refusal(e)
}

// refusal formats an error without row values.
func refusal(e *pgconn.PgError) string { return restore.Reason(e) + " (SQLSTATE " + e.Code + ")" }

// superuserChecks lists the PostgreSQL routines that require a superuser, or a privilege that no role has on an
// instance.
var superuserChecks = strings.Fields(`execute_extension_script CreateEventTrigger AlterSystemSetConfigFile CreateRole
	AlterRole CreatePublication CreateSubscription CreateForeignDataWrapper CreateTableSpace CreateProceduralLanguage
	CreateAccessMethod DefineOpClass DefineOpFamily DefineType DoCopy set_config_option set_config_option_ext
	set_config_with_handle`)

// environmentCause explains an error that is caused by the instance or the test's role rather than by the migration. It
// returns "" for the migration's own errors, such as an exception that it raises with SQLSTATE 42501.
func environmentCause(e *pgconn.PgError, role string) string {
	switch {
	case e.Code == "58P01", e.Code == sqlerr.FeatureNotSupported && strings.HasSuffix(e.Routine, "extension_control_file"):
		return "the instance's host lacks an extension or a file"
	case e.Code != sqlerr.InsufficientPrivilege || e.Routine == "exec_stmt_raise":
		return ""
	case slices.Contains(superuserChecks, e.Routine):
		return "instances have no superuser role for clients"
	}
	return fmt.Sprintf("the migration ran as role %q, which lacks this privilege on the instance", role)
}

// estimateWork estimates the work of each statement of a script. conn must be the session that runs the script, because
// its search_path resolves the names.
func estimateWork(ctx context.Context, script *risk.Script, conn *pgx.Conn) ([]risk.Work, error) {
	_, _ = conn.Exec(ctx, "SET jit = off") // compiling the catalog query would take seconds
	defer func() { _, _ = conn.Exec(ctx, "RESET jit") }()
	rows, _ := conn.Query(ctx, sqlFile("tables")) // ForEachRow returns the error
	tables := map[string]risk.Table{}
	var name string
	var t risk.Table
	_, err := pgx.ForEachRow(rows, []any{&name, &t.Rows, &t.Heap, &t.Index, &t.Toast}, func() error {
		tables[name] = t
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the sizes of tables: %w", err)
	}
	c, err := readCatalog(ctx, script, conn)
	if err != nil {
		return nil, err
	}
	return script.Works(c, tables), nil
}

// timed returns the statements whose work is known, with their durations excluding lock waits.
func (m *migration) timed(steps []rehearsal.Step, now time.Time) (out []risk.Measured) {
	for i, part := range m.partOf {
		if s := steps[i]; part < len(m.planned) && m.planned[part] != (risk.Work{}) && s.Verdict == "" {
			out = append(out, risk.Measured{At: now, Seconds: (s.Duration - s.Waited) / 1000, Work: m.planned[part]})
		}
	}
	return out
}

// readCatalog describes the objects that a script names.
func readCatalog(ctx context.Context, script *risk.Script, conn *pgx.Conn) (*risk.Catalog, error) {
	return script.Catalog(ctx, func(ctx context.Context, sql string, args ...string) ([][]*string, error) {
		values := make([]any, len(args))
		for i := range args {
			values[i] = args[i]
		}
		column, err := catalog.Values[*string](ctx, conn, sql, values...)
		return slices.Collect(slices.Chunk(column, 1)), err
	})
}
