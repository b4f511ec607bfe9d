package duckdb

import (
	"fmt"
	"time"
)

// Begin opens a transaction. Only Commit and Rollback end it, not such a statement in Exec.
func (c *Conn) Begin() error {
	err := c.control("BEGIN")
	c.begun = c.begun || err == nil
	return err
}

// Commit ends the transaction. One that DuckDB did not simply refuse may be durable all the same, which only the file
// can tell, opened again.
func (c *Conn) Commit() error {
	c.begun = false
	err := c.control("COMMIT")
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
		err := c.control("ROLLBACK")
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

// control runs a statement that begins or ends a transaction. Nothing interrupts it, so that it is known whether one is open.
func (c *Conn) control(sql string) error {
	c.shelter(true)
	defer c.shelter(false)
	return c.ExecAlone(sql)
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
func (c *Conn) enclose() (end func(commit bool) error, err error) {
	if c.begun {
		return func(bool) error { return nil }, nil
	}
	return func(commit bool) error {
		if commit {
			return c.Commit()
		}
		return c.Rollback()
	}, c.Begin()
}
