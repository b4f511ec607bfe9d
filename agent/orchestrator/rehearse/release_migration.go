package rehearse

import (
	"context"
	_ "embed" // the statement that finds files
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/postgres/restore"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

//go:embed sql/release_files.sql
var releaseFilesSQL string

// migration runs a script as a migration tool would, and measures each statement.
type migration struct {
	parts   []risk.Part
	planned []risk.Work // of each part; empty if that is not known
	whole   bool        // the tool puts the script into a transaction
	retries int
	pause   time.Duration // before another try

	conn  *pgx.Conn // runs the script
	watch *pgx.Conn // the owner's, which asks between transactions
	locks *lockWatch
	idle  float64 // bytes of write-ahead log that the load writes in a second
	steps []Step
	works []risk.Work // of each step
	files map[uint32]tableFile
}

// retried are the errors after which migration tools try again: a lock that was not to be had, a deadlock, and a
// transaction that met another.
var retried = []string{"55P03", "40P01", "40001"}

// run runs the script. The error of a statement is refused; err is for what says nothing about the migration. A
// transaction that fails for a lock is tried again from its beginning.
func (m *migration) run(ctx context.Context) (refused *pgconn.PgError, err error) {
	if m.files, err = tableFiles(ctx, m.watch); err != nil {
		return nil, err
	}
	tries, first := 0, 0
	for i := 0; i < len(m.parts); i++ {
		if m.idleSession() {
			first = i
			if m.whole && i == 0 {
				if _, err := m.conn.Exec(ctx, "BEGIN"); err != nil {
					return nil, err
				}
			}
		}
		err := m.statement(ctx, i, tries)
		if err == nil && i == len(m.parts)-1 && m.whole && !m.idleSession() {
			err = m.control(ctx, "COMMIT")
		}
		if err == nil {
			continue
		}
		if !errors.As(err, &refused) {
			return nil, err
		}
		m.blame(refused)
		if m.conn.IsClosed() || tries == m.retries || !slices.Contains(retried, refused.Code) {
			return refused, m.abandon(ctx)
		}
		if err := m.abandon(ctx); err != nil {
			return nil, err
		}
		select {
		case <-time.After(m.pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		tries, i, refused = tries+1, first-1, nil
	}
	return nil, m.abandon(ctx)
}

func (m *migration) idleSession() bool { return m.conn.PgConn().TxStatus() == 'I' }

// abandon rolls back what the script has left open, as the end of a tool's session does.
func (m *migration) abandon(ctx context.Context) error {
	if m.conn.IsClosed() || m.idleSession() {
		return m.settle(ctx)
	}
	return m.control(ctx, "ROLLBACK")
}

// statement runs one statement. PostgreSQL puts one that stands alone into a transaction of its own; so does this, to
// see its locks before they are given back.
func (m *migration) statement(ctx context.Context, part, tries int) error {
	p := m.parts[part]
	if p.Control {
		return m.control(ctx, p.Text)
	}
	step := Step{Phase: "migration", Text: p.Text}
	if tries > 0 {
		step.Phase = fmt.Sprintf("migration, try %d", tries+1)
	}
	m.steps = append(m.steps, step)
	var work risk.Work
	if part < len(m.planned) {
		work = m.planned[part]
	}
	m.works = append(m.works, work)
	own := m.idleSession() && !p.Alone && !p.Code
	if own {
		if _, err := m.conn.Exec(ctx, "BEGIN"); err != nil {
			return err
		}
	}
	wal := m.locks.begin(ctx, len(m.steps)-1)
	begun := time.Now()
	err := m.send(ctx, p)
	took := time.Since(begun)
	wal = m.locks.look(ctx) - wal
	s := &m.steps[len(m.steps)-1]
	s.Duration = inMS(took)
	s.WAL = max(0, wal-int64(m.idle*took.Seconds()))
	switch {
	case err != nil:
		return err
	case own:
		return m.control(ctx, "COMMIT")
	case m.idleSession():
		return m.settle(ctx)
	}
	return nil
}

// control runs a statement about transactions, which is no step of its own.
func (m *migration) control(ctx context.Context, sql string) error {
	if _, err := m.conn.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol); err != nil {
		return err
	}
	if m.idleSession() {
		return m.settle(ctx)
	}
	return nil
}

// send runs a statement as text, or COPY with its rows.
func (m *migration) send(ctx context.Context, p risk.Part) error {
	if p.Data != "" {
		_, err := m.conn.PgConn().CopyFrom(ctx, strings.NewReader(p.Data), p.Text)
		return err
	}
	_, err := m.conn.PgConn().Exec(ctx, p.Text).ReadAll()
	return err
}

// settle follows the end of a transaction: its locks are free, and its new files can be seen.
func (m *migration) settle(ctx context.Context) error {
	locks := m.locks.release()
	now, err := tableFiles(ctx, m.watch)
	if err != nil {
		return err
	}
	for oid, f := range now {
		if old, ok := m.files[oid]; ok && old.node != f.node && len(m.steps) > 0 {
			m.steps[writer(locks, f.table, len(m.steps)-1)].Rewritten += f.size
		}
	}
	m.files = now
	return nil
}

// blame notes an error with the last step. What COMMIT checks is its fault too.
func (m *migration) blame(e *pgconn.PgError) {
	if len(m.steps) == 0 {
		m.steps = append(m.steps, Step{Phase: "migration", Text: m.parts[0].Text})
	}
	s := &m.steps[len(m.steps)-1]
	s.Verdict, s.Detail = Fail, refusal(e)
}

// refusal is an error without values of rows.
func refusal(e *pgconn.PgError) string { return restore.Reason(e) + " (SQLSTATE " + e.Code + ")" }

// tableFile is the file of a table or an index.
type tableFile struct {
	node  uint32
	table string
	size  int64
}

// tableFiles reads the files of all tables and indexes, by their object ids.
func tableFiles(ctx context.Context, conn *pgx.Conn) (map[uint32]tableFile, error) {
	rows, err := conn.Query(ctx, releaseFilesSQL)
	if err != nil {
		return nil, fmt.Errorf("read the files of tables: %w", err)
	}
	out := map[uint32]tableFile{}
	var oid uint32
	var f tableFile
	_, err = pgx.ForEachRow(rows, []any{&oid, &f.node, &f.table, &f.size}, func() error {
		out[oid] = f
		return nil
	})
	return out, err
}

// superuserChecks are the routines of PostgreSQL that demand a superuser, or a privilege that no role has on an instance.
var superuserChecks = strings.Fields(`execute_extension_script CreateEventTrigger AlterSystemSetConfigFile CreateRole
	AlterRole CreatePublication CreateSubscription CreateForeignDataWrapper CreateTableSpace CreateProceduralLanguage
	CreateAccessMethod DefineOpClass DefineOpFamily DefineType DoCopy set_config_option set_config_option_ext
	set_config_with_handle`)

// unjudged explains an error that says more about the instance or the test's role than about the migration. It returns ""
// for the migration's own errors, such as an exception that it raises with SQLSTATE 42501.
func unjudged(e *pgconn.PgError, role string) string {
	switch {
	case e.Code == "58P01", e.Code == sqlerr.FeatureNotSupported && strings.HasSuffix(e.Routine, "extension_control_file"):
		return "the instance's host lacks an extension or a file"
	case e.Code != sqlerr.InsufficientPrivilege || e.Routine == "exec_stmt_raise":
		return ""
	case slices.Contains(superuserChecks, e.Routine):
		return "nobody is a superuser on an instance"
	}
	return fmt.Sprintf("the migration ran as role %q, which lacks this privilege on the instance", role)
}
