package verify

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/yield"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/cluster/pace"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// buckets is the number of checksums for a piece. A row's hash selects its bucket.
const buckets = 4096

// sum is the checksum of a bucket. It does not depend on the order of rows.
type sum struct {
	rows int64
	hash uint64
}

func addRow(sums []sum, r *hashedRow) {
	s := &sums[r.hash&(buckets-1)]
	s.rows += r.times
	s.hash += r.hash * uint64(r.times)
}

// compareTogether compares some tables, or a piece of one, in one snapshot of the primary. A failure that concerns
// one table only is noted in its job.
func (v *Verifier) compareTogether(ctx context.Context, jobs []*job) error {
	var oids []uint32
	for _, j := range jobs {
		if !j.done {
			oids = append(oids, j.out.OID)
		}
	}
	if len(oids) == 0 {
		return nil
	}
	reading, done := v.o.Store.ReadingFrom(ctx, v.o.Reached())
	defer done()
	var compared error
	err := v.o.Source.InSnapshot(reading, oids, v.o.Hold, func(within context.Context, l *capture.TableSnapshot) error {
		compared = v.compare(within, l, jobs)
		return compared
	})
	if errors.Is(compared, errBehind) { // InSnapshot reports only the timeout
		err = compared
	}
	return v.handleError(ctx, err, jobs)
}

// handleError decides whether an error concerns one table, and then compares the tables singly, or ends the run.
func (v *Verifier) handleError(ctx context.Context, err error, jobs []*job) error {
	pg, refused := errors.AsType[*pgconn.PgError](err)
	waited := errors.Is(err, yield.ErrWaitedFor)
	behind := errors.Is(err, errBehind)
	memory := sqlerr.Code(err) == sqlerr.OutOfMemory || duckdb.Is(err, duckdb.OutOfMemory)
	own := waited || behind || memory || errors.Is(err, context.DeadlineExceeded) || refused &&
		!strings.HasPrefix(pg.Code, "57P") && !strings.HasPrefix(pg.Code, "08")
	if err == nil || ctx.Err() != nil || !own {
		return err
	}

	for _, j := range jobs {
		switch {
		case j.done:
		case len(jobs) > 1 || !j.alone:
			j.alone = true
		case behind:
			j.fail("%s", err)
			j.out.Hint = "See state and message in foreshadow.capture_status. The stream is paused while tables are being copied."
		case waited:
			j.retry("comparing it blocked the application each time")
		case pg != nil:
			j.fail("error on the primary: %s", pg.Message)
		case memory:
			j.fail("the agent has too little memory to read it")
			j.out.Hint = "Try again when fewer queries are running, or raise the agent's memory limit."
		case j.piece.Key != "" && j.timeouts < maxTimeouts:
			j.timeouts++
		default:
			j.fail("reading it takes longer than verify.snapshot allows (%s)", v.o.Hold)
		}
	}
	return nil
}

// compare computes the primary's checksums first; the stream catches up with the snapshot meanwhile.
func (v *Verifier) compare(ctx context.Context, l *capture.TableSnapshot, jobs []*job) error {
	if err := checkHash(ctx, l); err != nil {
		return err
	}
	var summed []*job
	for _, j := range jobs {
		at := slices.IndexFunc(l.Tables, func(t capture.Table) bool { return t.Relation.OID == j.out.OID })
		switch {
		case j.done:
		case slices.Contains(l.Locked, j.out.OID):
			j.retry("another session has locked it on the primary")
		case at < 0:
			j.fail("it has been dropped")
		default:
			j.table = l.Tables[at]
			if err := v.sumPrimary(ctx, l, j); err != nil {
				return err
			}
			summed = append(summed, j)
		}
	}

	if len(summed) == 0 {
		return nil // do not wait for the stream; an idle primary flushes its WAL late
	}
	if err := v.waitForStream(ctx, l.Reach); err != nil {
		return err
	}
	for _, j := range summed {
		if err := v.compareTable(ctx, l, j); err != nil {
			return err
		}
	}
	return nil
}

// checkHash fails if the primary runs on a big-endian machine, where the hashes differ.
func checkHash(ctx context.Context, l *capture.TableSnapshot) error {
	got, err := firstColumn(l)(ctx, `SELECT hashtextextended('foreshadow verifies' COLLATE "C", 1)`)
	if err == nil && !slices.Equal(got, []string{fmt.Sprint(int64(hashBytes([]byte("foreshadow verifies"), 1)))}) {
		return sqlerr.New(sqlerr.FeatureNotSupported, "cannot verify the shadow of a primary on a big-endian machine")
	}
	return err
}

func columnNames(columns []change.Column) []string {
	out := make([]string, len(columns))
	for i, c := range columns {
		out[i] = c.Name
	}
	return out
}

// sumPrimary computes the checksums of a table's next piece in one pass over its rows.
func (v *Verifier) sumPrimary(ctx context.Context, l *capture.TableSnapshot, j *job) (err error) {
	if j.plannable, err = l.CanPlan(ctx, &j.table); err != nil {
		return err
	}
	if j.piece, err = v.nextPiece(ctx, l, j); err != nil {
		return err
	}
	if j.piece.After == "" { // the table starts again if another column divides it now
		j.out.Rows = 0
		j.out.Chunks = 0
		j.cursor = cursor{}
		j.diff = differences{}
	}

	j.primary = make([]sum, buckets)
	if !j.plannable {
		return hashPrimary(ctx, l, &j.table, func(r *hashedRow) { addRow(j.primary, r) })
	}

	sql := fmt.Sprintf("SELECT h & %d, count(*), sum(h) FROM (SELECT %s AS h FROM ONLY %s%s OFFSET 0) t GROUP BY 1",
		buckets-1,
		rowSQL(columnNames(j.table.Relation.Columns), l.Encoding), j.table.SQLName(), j.piece.onPrimary(&j.table))
	return l.Rows(ctx, sql, func(r [][]byte) error {
		bucket, err := strconv.Atoi(string(r[0]))
		if err != nil || bucket < 0 || bucket >= buckets {
			return fmt.Errorf("invalid bucket %q from the primary", r[0])
		}
		if j.primary[bucket].rows, err = strconv.ParseInt(string(r[1]), 10, 64); err != nil {
			return err
		}
		j.primary[bucket].hash, err = parseSum(string(r[2]))
		return err
	})
}

// parseSum reduces a sum of hashes to 64 bits.
func parseSum(text string) (uint64, error) {
	n, ok := new(big.Int).SetString(text, 10)
	if !ok {
		return 0, fmt.Errorf("invalid checksum %q from the primary", text)
	}
	return n.And(n, new(big.Int).SetUint64(1<<64-1)).Uint64(), nil
}

var errBehind = errors.New("capture did not reach the primary's position in time")

// waitForStream waits for an LSN. A timeout is errBehind if the wait took half of the snapshot's time; otherwise
// reading the tables was too slow.
func (v *Verifier) waitForStream(ctx context.Context, lsn history.LSN) error {
	began := time.Now()
	for range pace.Every(ctx, 10*time.Millisecond) {
		if v.o.Reached() >= lsn {
			return nil
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && time.Since(began) >= v.o.Hold/2 {
		return errBehind
	}
	return ctx.Err()
}

// compareTable compares a table's current piece with the shadow's rows.
func (v *Verifier) compareTable(ctx context.Context, l *capture.TableSnapshot, j *job) error {
	seen, err := v.o.Store.Seen(ctx, j.out.OID, table.Filter{LSN: l.LSN, Xmin: l.Xmin, Xmax: l.Xmax, Xip: l.Xip})
	var e *sqlerr.Error
	switch {
	case errors.Is(err, table.ErrMoved):
		j.retry("the shadow does not have its rows as of the primary's snapshots")
		return nil
	case errors.As(err, &e) && ctx.Err() == nil:
		j.retry(e.Message)
		return nil
	case err != nil:
		return err
	case !sameColumns(j.table.Relation.Columns, seen.Relation.Columns):
		j.retry("its columns differ between the shadow and the primary")
		return nil
	}

	side := &shadowSide{store: v.o.Store, sql: seen.SQL + j.piece.condition(" AND ",
		fmt.Sprintf("c%d", j.piece.column)), columns: len(j.table.Relation.Columns), hash: hasher{encoding: l.Encoding}}
	sums := make([]sum, buckets)
	if err := side.rows(ctx, func(r *hashedRow) { addRow(sums, r) }); err != nil {
		return err
	}
	if err := v.findDifferences(ctx, l, j, side, sums); err != nil {
		return err
	}
	j.finishPiece(l.LSN, sums, seen.Unknown)
	return nil
}

// finishPiece adds a piece to the result, which is complete with the last one.
func (j *job) finishPiece(at history.LSN, sums []sum, unknown int64) {
	for i := range sums {
		j.out.Rows += j.primary[i].rows
		if j.primary[i] != (sum{}) || sums[i] != (sum{}) {
			j.out.Chunks++
		}
	}
	j.out.LSN = at
	j.tries = 0
	j.cursor = cursor{Key: j.piece.Key, After: j.piece.upTo}
	if j.cursor.After != "" {
		return
	}
	j.done, j.out.State, j.primary = true, Equal, nil
	if j.diff.count > 0 {
		j.out.State, j.out.Differing = Different, j.diff.count
		j.out.Detail, j.out.Hint = j.diff.text(), remedy
		if unknown > 0 {
			j.out.Detail += fmt.Sprintf("; %d TOAST values were not sent by the primary and are unknown", unknown)
		}
	}
	if columns := j.table.ExcludedColumns; len(columns) > 0 {
		j.out.Detail = strings.TrimPrefix(j.out.Detail+"; excluded columns: "+strings.Join(columns, ", "), "; ")
	}
}

// sameColumns compares two definitions. The shadow does not always know attribute numbers.
func sameColumns(primary, shadow []change.Column) bool {
	return slices.EqualFunc(primary, shadow, func(p, s change.Column) bool {
		return p.Name == s.Name && p.TypeOID == s.TypeOID && p.TypMod == s.TypMod && (s.AttNum == 0 || p.AttNum == s.AttNum)
	})
}
