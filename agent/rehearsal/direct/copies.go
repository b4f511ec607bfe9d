// Package direct runs release tests in this process, on copies of a server that a trial has restored, or on a clone that the user
// supplies. It needs no agent, so it captures no changes, generates no rows and masks nothing. Only package trial calls it.
package direct

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// testsInPlace is the number of tests for which restoring the source again is preferred to keeping a second copy. It covers a
// migration and its safer form. A longer series is faster with copies.
const testsInPlace = 2

// testMargin is the disk space that a test needs besides its copy, mostly for WAL.
const testMargin = 512 << 20

// InPlace says when a test gets the original itself instead of a copy.
type InPlace struct {
	IsAllowed   bool // if the disk has no room for a copy
	IsPreferred bool // also if it has room; this needs Restore

	// Restore creates the original again for a further test, and stops it. It is nil if the source can be read only once.
	Restore func(context.Context) error
}

// Copies implements rehearsal.Instances for one server, whatever name a test gives.
type Copies struct {
	supervisor
	original host.Lease
	inPlace  InPlace

	mu        sync.Mutex
	count     int          // of the copies and the tests in place
	first     *host.Server // made by Start and not used yet
	isInPlace bool         // the next test gets the original
	isChanged bool         // a test has got the original
	isInUse   atomic.Bool  // that test has not released it

	partialCount atomic.Int64 // names the results of CopyWithout

	removing sync.WaitGroup // the copies that tests have released
}

// NewCopies takes a stopped server, and removes the copies that a killed run has left beside it. out receives the progress.
func NewCopies(ctx context.Context, original *host.Server, inPlace InPlace, out io.Writer) (*Copies, error) {
	names, err := original.Host.Servers(ctx)
	for _, name := range names {
		if name != original.ID {
			err = errors.Join(err, original.Sibling(name).Remove(ctx))
		}
	}
	return &Copies{original: host.Lease{Server: original}, inPlace: inPlace, supervisor: supervisor{out}}, err
}

// Start starts the original. Unless the next test changes that, it first makes the copy for that test, because the copy of a
// stopped server needs no recovery.
func (c *Copies) Start(ctx context.Context) (err error) {
	c.isInPlace = c.inPlace.IsPreferred && c.count < testsInPlace
	if !c.isInPlace {
		c.first, err = c.copyFiles(ctx)
		c.isInPlace = c.inPlace.IsAllowed && sqlerr.Code(err) == sqlerr.DiskFull
	}
	if err != nil && !c.isInPlace {
		return err
	}
	return c.original.Start(ctx)
}

// renew replaces an original that a test has changed. The caller holds c.mu.
func (c *Copies) renew(ctx context.Context) error {
	if !c.isChanged {
		return nil
	}
	if c.isInUse.Load() || c.inPlace.Restore == nil {
		return errOnlyCopy.WithHint("Give a dump file instead of a pipe or a server, or choose a larger disk with TMPDIR.")
	}

	fmt.Fprintln(c.out, "restoring the database again for a further test")
	if err := c.original.Remove(ctx); err != nil {
		return err
	}
	if err := c.inPlace.Restore(ctx); err != nil {
		return err
	}
	if err := c.Start(ctx); err != nil {
		return err
	}
	c.isChanged = false
	return nil
}

// Describe sets what the tests learn about the original, and the settings that its copies get. It must precede them.
func (c *Copies) Describe(details host.Details, settings map[string]string) {
	c.original.Details = details
	c.original.Release = func() {}
	c.original.Spec.Settings = settings
}

// Close removes the copies, and stops the original. It also removes that unless it is kept.
func (c *Copies) Close(ctx context.Context, keepsOriginal bool) error {
	defer c.removing.Wait()
	if c.first != nil {
		c.remove(ctx, c.first)
	}
	if keepsOriginal {
		return c.original.Stop(ctx)
	}
	return c.original.Remove(ctx)
}

// remove does not wait, because thousands of files take seconds. After an error, the trial's end or its next start tries again.
func (c *Copies) remove(ctx context.Context, server *host.Server) {
	c.removing.Go(func() { _ = server.Remove(context.WithoutCancel(ctx)) })
}

func (c *Copies) Use(ctx context.Context, _ string) (*host.Lease, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.renew(ctx); err != nil {
		return nil, err
	}
	return new(c.original), nil
}

func (c *Copies) Copy(ctx context.Context, _ string) (_ *host.Lease, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.renew(ctx); err != nil {
		return nil, err
	}
	if c.isInPlace {
		return c.takeOriginal(ctx)
	}

	server := c.first
	c.first = nil
	if server == nil {
		if server, err = c.copyFiles(ctx); err != nil {
			return nil, err
		}
	}

	server.Spec = c.original.Spec
	copied := &host.Lease{Server: server, Details: c.original.Details}
	copied.Release = func() { c.remove(ctx, server) }
	if err := server.Start(ctx); err != nil {
		copied.Release()
		return nil, err
	}
	return copied, nil
}

// takeOriginal restarts the original with the settings of a copy.
func (c *Copies) takeOriginal(ctx context.Context) (*host.Lease, error) {
	if err := c.original.Stop(ctx); err != nil {
		return nil, err
	}
	if err := c.original.Start(ctx); err != nil {
		return nil, err
	}

	c.count++
	c.isChanged = true
	c.isInUse.Store(true)
	taken := new(c.original)
	taken.IsOnlyCopy = true
	taken.Release = func() { c.isInUse.Store(false) }
	return taken, nil
}

func (c *Copies) copyFiles(ctx context.Context) (*host.Server, error) {
	c.removing.Wait() // the disk may have room for only one copy
	if err := c.requireRoom(ctx); err != nil {
		return nil, err
	}
	c.count++
	server := c.original.Sibling(fmt.Sprint("copy", c.count))
	if err := server.CopyFrom(ctx, c.original.ID); err != nil {
		return nil, errors.Join(err, server.Remove(context.WithoutCancel(ctx)))
	}
	return server, nil
}

func (c *Copies) requireRoom(ctx context.Context) error {
	disk, err := c.original.Host.Disk(ctx)
	if err != nil || disk.Reflinks {
		return err
	}
	size, err := c.original.Size(ctx, ".")
	if c.inPlace.IsAllowed { // a copy that only just fits would leave no room for the test
		size += size/10 + testMargin
	}
	if err != nil || size < disk.Free {
		return err
	}
	return sqlerr.New(sqlerr.DiskFull, "not enough disk space for the copy that is tested: it needs %s, and %s is free",
		units.Size(size), units.Size(disk.Free)).
		WithHint("Choose another disk with TMPDIR or --data-dir. On XFS and Btrfs, a copy takes almost no space.")
}
