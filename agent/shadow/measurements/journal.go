package measurements

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"sync"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
)

// Journal records all measurements that are stored but not yet sealed.
type Journal struct {
	connect func() (*duckdb.Conn, error)

	mu   sync.Mutex // held by the writing transaction; guards last
	last int64      // the last record's number
}

// The kinds of journal records. Each record is the gob of the stored value. Segments store these numbers, so never
// reuse one. agent/shadow uses the lower numbers.
const (
	kindSamples uint8 = iota + 4
	kindRun
	kindExpectations
	kindSchemaEvents
)

// Restore replays a journal record without journaling it again.
func (j *Journal) Restore(kind uint8, record []byte) error {
	switch kind {
	case kindSamples:
		return restore(j, record, writeSamples)
	case kindRun:
		return restore(j, record, func(c *duckdb.Conn, run forecast.Run) error {
			_, err := writeRun(c, run)
			return err
		})
	case kindExpectations:
		return restore(j, record, writeExpectations)
	case kindSchemaEvents:
		return restore(j, record, writeSchemaEvents)
	}
	return fmt.Errorf("a record of kind %d is not known", kind)
}

func restore[T any](j *Journal, record []byte, write func(*duckdb.Conn, T) error) error {
	var v T
	if err := gob.NewDecoder(bytes.NewReader(record)).Decode(&v); err != nil {
		return fmt.Errorf("read a record of measurements: %w", err)
	}
	return j.transact(func(c *duckdb.Conn) error { return write(c, v) })
}

// Last returns the number of the last record.
func (j *Journal) Last() int64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.last
}

// Continue sets the number of the last record, which an emptied journal table no longer shows.
func (j *Journal) Continue(last int64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.last = last
}

// Forget deletes the sealed records up to a number.
func (j *Journal) Forget(upTo int64) error {
	return j.transact(func(c *duckdb.Conn) error { return c.Exec("DELETE FROM aside WHERE n <= $1", upTo) })
}

func (j *Journal) transact(f func(c *duckdb.Conn) error) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	c, err := j.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := c.Begin(); err != nil {
		return err
	}
	before := j.last
	if err := f(c); err != nil {
		j.last = before
		_ = c.Rollback()
		return err
	}
	return c.Commit()
}

func (j *Journal) note(c *duckdb.Conn, kind uint8, v any) error {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		return fmt.Errorf("encode a journal record: %w", err)
	}
	j.last++
	return c.Exec("INSERT INTO aside VALUES ($1, $2, $3)", j.last, int32(kind), b.Bytes())
}
