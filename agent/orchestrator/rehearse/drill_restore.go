package rehearse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/local"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// Past is what the agent knows of the primary's past.
type Past interface {
	// Behind finds what was committed after a position, with at most so many transactions.
	Behind(ctx context.Context, at history.LSN, most int) (Behind, error)
	// Counts are the rows that each table had at a position, by OID. Some tables may be left out.
	Counts(ctx context.Context, at history.LSN) (map[uint32]int64, error)
}

// Behind is what a state lacks. All is zero if that is nothing.
type Behind struct {
	Count          int64
	Restored, Last time.Time // when the last commit up to that state, and the last of all, took place; zero if not known
	LastLSN        history.LSN
	Transactions   []Transaction // the oldest first
}

// Transaction is one that a restored state lacks.
type Transaction struct {
	LSN     history.LSN
	XID     int64
	At      time.Time
	Changes string // how many of which kind, by table
}

// listed is how many lost transactions a report has.
const listed = 50

// restore brings back the user's own backup, and measures what it takes and what is missing.
func (d *drill) restore(ctx context.Context) error {
	if d.opts.Restore == nil {
		return sqlerr.New(sqlerr.ObjectNotInState, "no restore command is set").
			WithHint("Set instances.restore-command in the agent's settings. " +
				"It cannot be given in SQL, as it runs a program on the agent's host.")
	}
	d.step("restore")
	began := time.Now()
	server, err := d.server(ctx, func(ctx context.Context) (*local.Lease, error) {
		return d.opts.Restore(ctx, d.report.Instance)
	})
	if err != nil {
		return err
	}
	defer server.Release()
	d.report.Source = server.Source
	restored := time.Since(began)
	s := phase("restore", restored)
	if size, err := local.Size(server.DataDir()); err == nil {
		s.Rewritten = size
	}
	d.add(s)
	last, err := server.Checkpoint(ctx)
	if err != nil {
		return fmt.Errorf("read the restored control file: %w", err)
	}
	log, took, err := d.startRestored(ctx, server)
	if err != nil {
		return err
	}
	d.rto = restored + took
	d.add(d.recoveryTime())
	d.step("check")
	return d.judgeRestored(ctx, server, max(last, log.last))
}

// startRestored starts the server and writes the first row.
func (d *drill) startRestored(ctx context.Context, server *local.Lease) (recovered, time.Duration, error) {
	d.step("recovery")
	l, began := openLog(server.DataDir()), time.Now()
	if err := server.Start(ctx); err != nil {
		return recovered{}, 0, fmt.Errorf("start the restored server: %w", err)
	}
	log, started := l.recovery(), time.Since(began)
	d.phases(log, started)
	if err := server.Adopt(ctx); err != nil { // which no restore needs
		return log, 0, fmt.Errorf("open the restored server: %w", err)
	}
	wrote, err := d.firstWrite(ctx, server)
	return log, started + wrote, err
}

// firstWrite writes a row.
func (d *drill) firstWrite(ctx context.Context, server *local.Lease) (time.Duration, error) {
	began := time.Now()
	conn, err := server.Connect(ctx, server.Name)
	if err != nil {
		return 0, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	_, err = conn.Exec(ctx, canaryTable)
	if err == nil {
		_, err = conn.Exec(ctx, canaryWrite, 1)
	}
	if err != nil {
		return 0, fmt.Errorf("write to the restored server: %w", err)
	}
	wrote := time.Since(began)
	d.add(phase("first write", wrote))
	return wrote, nil
}

// judgeRestored compares the restored state with what the agent knows of the primary.
func (d *drill) judgeRestored(ctx context.Context, server *local.Lease, last history.LSN) error {
	after, err := d.inventory(ctx, server)
	if err != nil {
		return err
	}
	source, err := d.opts.Source(server.Source)
	if err != nil {
		return err
	}
	conn, err := server.Connect(ctx, server.Name)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var identifier string
	if err := conn.QueryRow(ctx, "SELECT system_identifier::text FROM pg_control_system()").Scan(&identifier); err != nil {
		return err
	}
	if identifier != source.SystemID || source.Past == nil {
		d.add(check("lost writes", Unknown, "the backup is of another server than the primary"))
	} else if err := d.behind(ctx, source.Past, after, last+source.Raised); err != nil {
		return err
	}
	d.add(compareSequences(nil, after.behind))
	return d.sound(ctx, server)
}

// behind lists what was committed on the primary and is missing, and compares the rows of that time.
func (d *drill) behind(ctx context.Context, past Past, after *inventory, last history.LSN) error {
	counts, unknown := past.Counts(ctx, last)
	b, err := past.Behind(ctx, last, listed)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		d.add(check("lost writes", Unknown, sqlerr.From(err).Message))
		return nil
	}
	s := check("lost writes", Pass, "no transaction is missing")
	if b.Count > 0 {
		// The server was lost when the drill began. What was committed later is no loss.
		d.lost = max(0, d.report.StartedAt.Sub(b.Transactions[0].At))
		s = phase("lost writes", d.lost)
		s.Verdict, s.WAL = Pass, int64(b.LastLSN-last)
		s.Detail = fmt.Sprintf("%d transactions are missing, the oldest of %s before the drill", b.Count, short(d.lost))
		switch {
		case b.Restored.IsZero() && unknown != nil:
			d.lost, s.Duration = 0, -1
			s.Verdict = Unknown
			s.Detail = fmt.Sprintf("%d transactions are missing, and perhaps older ones: the backup is older than the history",
				b.Count)
		case d.lost == 0:
			s.Detail = fmt.Sprintf("all %d transactions that are missing were committed after the drill began", b.Count)
		case d.loss == 0: // no backup has everything
			s.Verdict, s.Detail = Unknown, s.Detail+", and no max_loss says whether that is too much"
		case d.lost > d.loss:
			s.Verdict = Fail
		}
	}
	d.add(s)
	for _, t := range b.Transactions {
		s := phase("lost transaction", -1)
		s.Detail = fmt.Sprintf("%s, xid %d, %s: %s", t.At.Format("2006-01-02 15:04:05.000-07"), t.XID, t.LSN, t.Changes)
		d.add(s)
	}
	if unknown != nil {
		d.add(check("rows", Unknown, sqlerr.From(unknown).Message))
		return nil
	}
	d.add(compareCounts(after.tables, counts))
	return nil
}

// compareCounts holds the restored tables against those of the same moment.
func compareCounts(tables []table, counts map[uint32]int64) Step {
	var differ []string
	same := 0
	for oid, want := range counts {
		i := slices.IndexFunc(tables, func(t table) bool { return t.oid == oid })
		switch {
		case i >= 0 && tables[i].rows != want:
			differ = append(differ, fmt.Sprintf("%s has %d rows in place of %d", tables[i].name, tables[i].rows, want))
		case i >= 0:
			same++
		case want > 0:
			differ = append(differ, fmt.Sprintf("the table with OID %d is missing", oid))
		}
	}
	switch {
	case differ != nil:
		slices.Sort(differ)
		return check("rows", Fail, strings.Join(differ, "; "))
	case same == 0:
		return check("rows", Unknown, "the agent knows no table of that time")
	}
	return check("rows", Pass, fmt.Sprintf("%d tables have as many rows as the primary had at that time", same))
}
