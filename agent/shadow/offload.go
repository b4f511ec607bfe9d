package shadow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/history"
)

// offloader moves old row versions to object storage.
type offloader struct {
	options  *Options
	mu       *writerLock
	file     *dbFile
	journal  *journal
	tables   *registry
	merger   *merger
	readings *readings

	moving sync.Mutex // held during Offload; taken before mu
}

// offloaded records that the older part of a table's history was offloaded to object storage.
type offloaded struct {
	OID   uint32
	UpTo  history.LSN
	Files []table.OffloadedFile
}

// offloadShare delays offloading by 1/offloadShare of the local retention period, which avoids many small files.
const offloadShare = 10

func offloadedFile(a *table.OffloadedFile) archive.File {
	return archive.File{Name: a.File, Rows: a.Rows, Bytes: a.Bytes, SHA256: a.SHA256}
}

// Offload offloads row versions that ended before the local retention period to object storage, and then deletes them
// locally. If the upload fails, nothing changes.
func (ol *offloader) Offload(ctx context.Context, now time.Time) error {
	local := ol.options.Local
	if ol.options.Offsite == nil || local <= 0 {
		return nil
	}
	ol.moving.Lock() // concurrent runs would export duplicate versions
	defer ol.moving.Unlock()
	// Offloading frees space, so it may use half the reserve.
	return ol.file.archive.WithDiskReserve(ctx, ol.options.MinFree/2, func(ctx context.Context) error {
		return ol.offload(ctx, local, newCutoffs(ol.file, now))
	})
}

func (ol *offloader) offload(ctx context.Context, local time.Duration, all cutoffs) error {
	late, err := all.aged(local + local/offloadShare)
	if err != nil {
		return err
	}
	ol.mu.Lock()
	due, kept, limits := map[uint32]history.LSN{}, map[uint32]time.Duration{}, ol.tables.retentionLimits(ol.options)
	for oid, t := range ol.tables.all {
		if t.Synced && t.Left < late.LSN && len(t.Large) == 0 { // large values must stay local while a version references them
			due[oid], kept[oid] = t.Left, limits.of(t).Age
		}
	}
	ol.mu.Unlock()

	for oid, left := range due {
		for _, age := range offloadAges(local, kept[oid]) {
			upTo, err := all.aged(age)
			if err == nil && upTo.LSN > left {
				left = upTo.LSN
				err = ol.offloadTable(ctx, oid, left)
			}
			if err != nil {
				return fmt.Errorf("move the history of table %d to object storage: %w", oid, err)
			}
		}
	}
	return nil
}

// offloadAges returns the age cutoffs at which to offload, oldest first. A long history is split, because a file is
// deleted only when all of it has expired.
func offloadAges(local, keep time.Duration) (ages []time.Duration) {
	for age := local; age == local || age < keep; age += max(keep/offloadShare, 1) {
		ages = append(ages, age)
	}
	slices.Reverse(ages)
	return ages
}

// offloadTable offloads the versions that ended at or before upTo. It does nothing while a large transaction is open.
func (ol *offloader) offloadTable(ctx context.Context, oid uint32, upTo history.LSN) error {
	c, gens, relabels, err := ol.prepareOffload(oid, upTo)
	if err != nil || c == nil {
		return err
	}
	defer c.Close()

	var files []table.OffloadedFile
	defer func() { ol.discard(files...) }()
	for i := range gens.Gens {
		more, err := ol.exportHistory(ctx, c, gens, &gens.Gens[i], upTo)
		files = append(files, more...)
		if err != nil {
			return err
		}
	}

	return ol.options.Offsite.Add(ctx, ol.file.archive.Dir, offloadedFiles(files), func() error {
		ol.mu.Lock()
		defer ol.mu.Unlock()
		t := ol.tables.all[oid]
		if t == nil || ol.journal.open || ol.tables.relabels != relabels || ol.readings.held(upTo) || t.Expired > gens.Expired {
			return errChanged
		}
		return ol.deleteOffloaded(t, files, upTo)
	})
}

func (ol *offloader) discard(files ...table.OffloadedFile) {
	for _, f := range offloadedFiles(files) {
		ol.file.archive.Discard(&f)
	}
}

// errChanged means that a table's history must be exported again.
var errChanged = errors.New("the table changed during the export")

func offloadedFiles(all []table.OffloadedFile) (files []archive.File) {
	for i := range all {
		files = append(files, offloadedFile(&all[i]))
	}
	return files
}

// prepareOffload moves all versions that ended by upTo into the table's history, and opens a snapshot. c is nil if there is
// nothing to do.
func (ol *offloader) prepareOffload(oid uint32, upTo history.LSN) (c *duckdb.Conn, t *table.Table, relabels int, err error) {
	ol.mu.Lock()
	defer ol.mu.Unlock()
	now := ol.tables.all[oid]
	if now == nil || ol.journal.open || !now.Synced {
		return nil, nil, 0, nil
	}
	if err := ol.merger.transactMerged(func() error { return now.Writer(ol.file.w).CompactEnded(upTo) }); err != nil {
		return nil, nil, 0, err
	}
	if c, err = ol.file.connect(); err != nil {
		return nil, nil, 0, err
	}
	if err := beginSnapshot(c); err != nil {
		c.Close()
		return nil, nil, 0, err
	}
	seen := *now
	seen.Gens = slices.Clone(now.Gens)
	return c, &seen, ol.tables.relabels, nil
}

// exportHistory exports a generation's history. A large one is split, so that statements fetch only the files they need.
func (ol *offloader) exportHistory(ctx context.Context, c *duckdb.Conn, t *table.Table, g *table.Generation,
	upTo history.LSN) ([]table.OffloadedFile, error) {
	defer c.Within(ctx)()
	name := fmt.Sprintf("past-%d_%d-%d", t.OID, g.N, uint64(upTo))
	whole, err := ol.exportFile(c, name, g, t.OffloadSQL(g, 0, upTo))
	if err != nil || whole == nil {
		return nil, err
	}

	if whole.Bytes <= ol.options.Piece {
		return []table.OffloadedFile{*whole}, nil
	}
	ol.discard(*whole)
	pieces := whole.Bytes/ol.options.Piece + 1
	ends, err := c.Rows(fmt.Sprintf("SELECT max(hi) FROM (SELECT hi, ntile(%d) OVER (ORDER BY hi) AS piece FROM (%s)) "+
		"GROUP BY piece ORDER BY 1", pieces, t.OffloadSQL(g, 0, upTo)))
	if err != nil {
		return nil, err
	}

	var files []table.OffloadedFile
	after := history.LSN(0)
	for i, end := range ends {
		a, err := ol.exportFile(c, fmt.Sprintf("%s.%d", name, i+1), g, t.OffloadSQL(g, after, lsn(end[0])))
		if err != nil {
			return files, err
		}
		if a != nil { // one commit can span several pieces
			files = append(files, *a)
		}
		after = lsn(end[0])
	}
	return files, nil
}

// exportFile writes row versions to a file. It returns nil if there are none.
func (ol *offloader) exportFile(c *duckdb.Conn, name string, g *table.Generation, sql string) (*table.OffloadedFile, error) {
	rows, err := c.Rows("SELECT count(*), min(lo), max(hi) FROM (" + sql + ")")
	if err != nil || rows[0][0].(int64) == 0 {
		return nil, err
	}
	f, err := ol.file.archive.Export(c, name+".parquet", sql+" ORDER BY lo")
	if err != nil {
		return nil, err
	}
	return &table.OffloadedFile{N: g.N, First: lsn(rows[0][1]), Last: lsn(rows[0][2]), File: f.Name, Rows: f.Rows, Bytes: f.Bytes,
		SHA256: f.SHA256}, nil
}

// deleteOffloaded deletes the local history that has been offloaded to files.
func (ol *offloader) deleteOffloaded(t *table.Table, files []table.OffloadedFile, upTo history.LSN) error {
	return ol.merger.transactMerged(func() error {
		if err := t.Writer(ol.file.w).DeleteOffloaded(files, upTo); err != nil {
			return err
		}
		return ol.journal.addEvent(event{Left: &offloaded{OID: t.OID, UpTo: upTo, Files: files}})
	})
}
