package offsite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/sql/sqlerr"
)

// Cache is a size-limited local cache of the stored files that statements read.
type Cache struct {
	copy *Copy
	dir  string
	size int64

	mu    sync.Mutex
	files map[string]*cached
}

type cached struct {
	bytes   int64
	used    time.Time
	readers int
	waiting int           // statements that requested the file and have not begun
	done    chan struct{} // closed once the file is fetched or err is set
	err     error
}

// How long a file is kept for a statement that has requested it but not begun, and for a statement's next query.
const (
	keepForPlanned = 10 * time.Minute
	keepAfterQuery = 10 * time.Second
)

// free reports whether the file may be evicted, which it never is during its download.
func (f *cached) free() bool {
	select {
	case <-f.done:
	default:
		return false
	}
	if f.waiting > 0 {
		return f.readers == 0 && time.Since(f.used) > keepForPlanned
	}
	return f.readers == 0 && time.Since(f.used) > keepAfterQuery
}

// Cache empties a directory and returns a cache of at most size bytes in it.
func (c *Copy) Cache(dir string, size int64) (*Cache, error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return nil, fmt.Errorf("create the directory for fetched history: %w", err)
	}
	return &Cache{copy: c, dir: dir, size: size, files: map[string]*cached{}}, nil
}

// Path returns the local path of a fetched file.
func (c *Cache) Path(f *archive.File) string {
	if c == nil {
		return ""
	}
	return filepath.Join(c.dir, object(f))
}

// Fetch downloads files into the cache. It fails on a nil Cache, which means that no storage is configured.
func (c *Cache) Fetch(ctx context.Context, files []archive.File) error {
	if c == nil {
		return sqlerr.New(sqlerr.ObjectNotInState, "this part of the history is in an object storage").
			WithHint("Set storage.url again.")
	}
	for i := range files {
		if err := c.fetch(ctx, &files[i]); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cache) fetch(ctx context.Context, f *archive.File) error {
	c.mu.Lock()
	one := c.files[object(f)]
	mine := one == nil
	if mine {
		if err := c.makeRoom(f.Bytes); err != nil {
			c.mu.Unlock()
			return err
		}
		one = &cached{bytes: f.Bytes, done: make(chan struct{})}
		c.files[object(f)] = one
	}
	one.used = time.Now()
	one.waiting++
	c.mu.Unlock()

	if !mine {
		select {
		case <-one.done:
			gaveUp := errors.Is(one.err, context.Canceled) || errors.Is(one.err, context.DeadlineExceeded)
			if gaveUp && ctx.Err() == nil { // the other caller was canceled
				return c.fetch(ctx, f)
			}
			return one.err
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	err := c.copy.fetch(ctx, f, c.Path(f))
	if err != nil && ctx.Err() == nil {
		c.copy.Log.Warn("a statement cannot read the object storage", "error", err)
		err = sqlerr.New(sqlerr.ConnectionFailure, "this part of the history is in the object storage, which cannot be read").
			WithHint("Try again when the storage is available, or query a later time.")
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		delete(c.files, object(f))
	}
	one.used, one.err = time.Now(), err // a slow download must not shorten keepForPlanned
	close(one.done)
	return err
}

// makeRoom evicts the least recently used files. The caller holds mu.
func (c *Cache) makeRoom(bytes int64) error {
	total := bytes
	for _, f := range c.files {
		total += f.bytes
	}

	for total > c.size {
		oldest := ""
		for name, f := range c.files {
			if f.free() && (oldest == "" || f.used.Before(c.files[oldest].used)) {
				oldest = name
			}
		}
		if oldest == "" {
			return sqlerr.New(sqlerr.ConfigurationLimit, "the history that statements read from the object storage does not "+
				"fit into storage.cache").WithDetail("%d MB are needed, %d MB are allowed.", total>>20, c.size>>20).
				WithHint("Query a shorter interval or a smaller table, try again later, or raise storage.cache.")
		}
		if err := os.Remove(filepath.Join(c.dir, oldest)); err != nil {
			return fmt.Errorf("make room for history: %w", err)
		}
		total -= c.files[oldest].bytes
		delete(c.files, oldest)
	}
	return nil
}

// Reading keeps the files that a query names until done is called.
func (c *Cache) Reading(sql string) (done func()) {
	if c == nil {
		return func() {}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var read []*cached
	for name, f := range c.files {
		if strings.Contains(sql, name) {
			f.readers++
			f.waiting = max(0, f.waiting-1)
			read = append(read, f)
		}
	}
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, f := range read {
			f.readers--
			f.used = time.Now()
		}
	})
}

// Retain evicts all files but the given ones.
func (c *Cache) Retain(files []archive.File) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name := range c.files {
		if slices.ContainsFunc(files, func(f archive.File) bool { return object(&f) == name }) {
			continue
		}
		if err := os.Remove(filepath.Join(c.dir, name)); err != nil {
			return fmt.Errorf("remove fetched history: %w", err)
		}
		delete(c.files, name)
	}
	return nil
}
