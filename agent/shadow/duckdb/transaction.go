package duckdb

import (
	"fmt"
	"time"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// Begin opens a transaction. Only Commit and Rollback end it, not such a statement in Exec.
func (c *Conn) Begin() error {
	err := c.control(begin)
	c.begun = c.begun || err == nil
	return err
}

// Commit ends the transaction. One that DuckDB did not simply refuse may be durable all the same, which only the file
// can tell, opened again.
func (c *Conn) Commit() error {
	c.begun = false
	err := c.control(commit)
	if err == nil {
		return nil
	}
	// without the memory to begin with it, the transaction is still there
	if refused := Is(err, Transaction) || Is(err, OutOfMemory) && c.Rollback() == nil; !refused {
		c.db.Invalidate()
	}
	return fmt.Errorf("commit: %w", err)
}

// Rollback ends the transaction without effect. Even that takes some memory, for which it waits a while.
func (c *Conn) Rollback() error {
	c.begun = false
	const pause, tries = 10 * time.Millisecond, 500
	for try := 1; ; try++ {
		err := c.control(rollback)
		if !Is(err, OutOfMemory) {
			return err
		}
		if try == tries {
			c.db.Invalidate() // nothing else ends it
			return err
		}
		time.Sleep(pause)
	}
}

// The statements that begin and end a transaction.
const (
	begin    = "BEGIN"
	commit   = "COMMIT"
	rollback = "ROLLBACK"
)

// control runs one of them. Nothing interrupts it, so that it is known whether a transaction is open. Every query has two,
// which would make a small one a third slower if they were prepared each time, or left to another thread with a nap.
func (c *Conn) control(sql string) (err error) {
	c.shelter(true)
	defer c.shelter(false)
	s := c.controls[sql]
	if s == nil {
		if s, err = c.prepare(sql, nil); err != nil {
			return err
		}
		c.controls[sql] = s
	}
	if sql == commit || c.db.Invalid() { // it waits for the disk
		return c.run(s)
	}
	var res duck.Result
	defer duck.DestroyResult(&res)
	if duck.ExecutePrepared(s.p, &res) != duck.StateSuccess {
		return c.failed(duck.ResultErrorType(&res), duck.ResultError(&res))
	}
	return nil
}

func (c *Conn) shelter(on bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sheltered = on
}

// enclose opens a transaction for a statement, unless one is open. end is called when the statement has ended, and says
// whether there is something to commit.
//
// DuckDB would plan the statement in one transaction and run it in the next. A plan takes the least and the greatest value
// of each column for granted, and whether it has NULLs: rows that came between the two would be left out, pass conditions
// that they fail, or be shown with other values.
func (c *Conn) enclose() (end func(wrote bool) error, err error) {
	if c.begun {
		return func(bool) error { return nil }, nil
	}
	return func(wrote bool) error {
		if wrote {
			return c.Commit()
		}
		return c.Rollback()
	}, c.Begin()
}
