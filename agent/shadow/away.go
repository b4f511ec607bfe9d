package shadow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// left is that the older part of a table's past went to the object storage.
type left struct {
	OID   uint32
	UpTo  history.LSN
	Files []table.Away
}

// awayShare makes files of the past neither many nor small: a table's past leaves when it is older than it may be by
// this part of that age.
const awayShare = 10

func awayFile(a *table.Away) archive.File {
	return archive.File{Name: a.File, Rows: a.Rows, Bytes: a.Bytes, SHA256: a.SHA256}
}

// Away lists the files of all tables that are in the object storage only. What it leaves out is deleted there, so it
// must not answer from a state that could not be read.
func (a archived) Away() (files []archive.File, err error) {
	a.d.mu.Lock()
	defer a.d.mu.Unlock()
	if a.d.db.Load().Invalid() {
		return nil, errors.New("the shadow's file must be opened again first")
	}
	for _, t := range a.d.tables {
		for i := range t.Away {
			files = append(files, awayFile(&t.Away[i]))
		}
	}
	return files, nil
}

// MoveAway moves what of every table's past had ended long enough before a time to the object storage. It is removed
// here once it is there. A storage that fails leaves everything as it is.
func (d retention) MoveAway(ctx context.Context, now time.Time) error {
	local := d.options.Local
	if d.options.Offsite == nil || local <= 0 {
		return nil
	}
	d.moving.Lock() // two would export the same versions, and readers would see them twice
	defer d.moving.Unlock()
	return d.archive.WithRoom(ctx, d.options.MinFree/2, func(ctx context.Context) error { // it makes room in the end
		return d.moveAway(ctx, local, d.cutoffs(now))
	})
}

func (d retention) moveAway(ctx context.Context, local time.Duration, all cutoffs) error {
	late, err := all.aged(local + local/awayShare)
	if err != nil {
		return err
	}
	d.mu.Lock()
	due, kept, limits := map[uint32]history.LSN{}, map[uint32]time.Duration{}, d.keeping()
	for oid, t := range d.tables {
		if t.Synced && t.Left < late.LSN && len(t.Large) == 0 { // large values are needed here as long as a version has them
			due[oid], kept[oid] = t.Left, limits.of(t).Age
		}
	}
	d.mu.Unlock()
	for oid, left := range due {
		for _, age := range awayAges(local, kept[oid]) {
			upTo, err := all.aged(age)
			if err == nil && upTo.LSN > left {
				left = upTo.LSN
				err = d.moveTable(ctx, oid, left)
			}
			if err != nil {
				return fmt.Errorf("move the past of table %d to the object storage: %w", oid, err)
			}
		}
	}
	return nil
}

// awayAges are those up to which a past leaves one after the other, the greatest first. A file goes when all of it has
// expired, so a long past is divided.
func awayAges(local, keep time.Duration) (ages []time.Duration) {
	for age := local; age == local || age < keep; age += max(keep/awayShare, 1) {
		ages = append(ages, age)
	}
	slices.Reverse(ages)
	return ages
}

// moveTable moves what had ended up to a commit. While a large transaction is open it is left for later.
func (d retention) moveTable(ctx context.Context, oid uint32, upTo history.LSN) error {
	c, gens, relabels, err := d.leaving(oid, upTo)
	if err != nil || c == nil {
		return err
	}
	defer c.Close()
	var files []table.Away
	defer func() {
		for i := range files {
			f := awayFile(&files[i])
			d.archive.Discard(&f)
		}
	}()
	for i := range gens.Gens {
		more, err := d.exportPast(ctx, c, gens, &gens.Gens[i], upTo)
		if files = append(files, more...); err != nil {
			return err
		}
	}
	return d.options.Offsite.Add(ctx, d.archive.Dir, awayFiles(files), func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		t := d.tables[oid]
		if t == nil || d.open || d.relabels != relabels || d.held(upTo) || t.Expired > gens.Expired {
			return errChanged
		}
		return d.leave(t, files, upTo)
	})
}

// errChanged says that a table's past must be exported again.
var errChanged = errors.New("the table has changed meanwhile")

func awayFiles(all []table.Away) (files []archive.File) {
	for i := range all {
		files = append(files, awayFile(&all[i]))
	}
	return files
}

// leaving brings everything that had ended up to a commit into a table's past, and opens a snapshot of it. The connection
// is nil where there is nothing to do now.
func (d retention) leaving(oid uint32, upTo history.LSN) (c *duckdb.Conn, t *table.Table, relabels int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.tables[oid]
	if now == nil || d.open || !now.Synced {
		return nil, nil, 0, nil
	}
	if err := d.transactMerged(func() error { return now.Writer(d.w).CompactEnded(upTo) }); err != nil {
		return nil, nil, 0, err
	}
	if c, err = d.connect(); err != nil {
		return nil, nil, 0, err
	}
	err = c.Begin()
	if err == nil {
		_, err = c.Rows("FROM position") // DuckDB's snapshot is that of the first statement
	}
	if err != nil {
		c.Close()
		return nil, nil, 0, err
	}
	seen := *now
	seen.Gens = slices.Clone(now.Gens)
	return c, &seen, d.relabels, nil
}

// exportPast writes a generation's part, in several files if it is large: a statement fetches only those that it needs.
func (d retention) exportPast(ctx context.Context, c *duckdb.Conn, t *table.Table, g *table.Generation,
	upTo history.LSN) ([]table.Away, error) {
	defer c.Within(ctx)()
	name := fmt.Sprintf("past-%d_%d-%d", t.OID, g.N, uint64(upTo))
	whole, err := d.exportFile(c, name, g, t.Leaving(g, 0, upTo))
	if err != nil || whole == nil {
		return nil, err
	}
	if whole.Bytes <= d.options.Piece {
		return []table.Away{*whole}, nil
	}
	f := awayFile(whole)
	d.archive.Discard(&f)
	pieces := whole.Bytes/d.options.Piece + 1
	ends, err := c.Rows(fmt.Sprintf("SELECT max(hi) FROM (SELECT hi, ntile(%d) OVER (ORDER BY hi) AS piece FROM (%s)) "+
		"GROUP BY piece ORDER BY 1", pieces, t.Leaving(g, 0, upTo)))
	if err != nil {
		return nil, err
	}
	var files []table.Away
	after := history.LSN(0)
	for i, end := range ends {
		a, err := d.exportFile(c, fmt.Sprintf("%s.%d", name, i+1), g, t.Leaving(g, after, lsn(end[0])))
		if err != nil {
			return files, err
		}
		if a != nil { // one commit can end the versions of several pieces
			files = append(files, *a)
		}
		after = lsn(end[0])
	}
	return files, nil
}

// exportFile writes versions of a generation to a file; nil if there are none.
func (d retention) exportFile(c *duckdb.Conn, name string, g *table.Generation, sql string) (*table.Away, error) {
	rows, err := c.Rows("SELECT count(*), min(lo), max(hi) FROM (" + sql + ")")
	if err != nil || rows[0][0].(int64) == 0 {
		return nil, err
	}
	f, err := d.archive.Export(c, name+".parquet", sql+" ORDER BY lo")
	if err != nil {
		return nil, err
	}
	return &table.Away{N: g.N, First: lsn(rows[0][1]), Last: lsn(rows[0][2]), File: f.Name, Rows: f.Rows, Bytes: f.Bytes,
		SHA256: f.SHA256}, nil
}

// leave removes a part of a table's past here, which is in files elsewhere.
func (d *state) leave(t *table.Table, files []table.Away, upTo history.LSN) error {
	return d.transactMerged(func() error {
		if err := t.Writer(d.w).Leave(files, upTo); err != nil {
			return err
		}
		return d.happen(event{Left: &left{OID: t.OID, UpTo: upTo, Files: files}})
	})
}
