package offsite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"foreshadow/agent/shadow/archive"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
)

// Restore fetches the stored history into an empty archive directory, and reports whether there was any. It waits until
// the previous writer is gone, and then releases the location for the process that opens the directory. The manifest is
// written last, so an interrupted restore has no effect.
func (c *Copy) Restore(ctx context.Context, dir string) (found bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m, err := c.inherit(ctx)
	if err != nil || m == nil {
		return false, err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return false, fmt.Errorf("create the segment directory: %w", err)
	}
	if err := c.withHeartbeat(ctx, m, func(ctx context.Context) error { return c.Complete(ctx, dir, m) }); err != nil {
		return false, err
	}
	m.Common = &m.Place
	if err := m.Write(dir); err != nil {
		return false, err
	}
	return true, c.write(ctx, m, true)
}

// Complete fetches the files of a manifest that dir lacks. Unavailable large values are skipped; Update retries them.
func (c *Copy) Complete(ctx context.Context, dir string, m *archive.Manifest) error {
	var missing []archive.File
	bytes := int64(0)
	for _, f := range m.Files() {
		if s, err := os.Stat(filepath.Join(dir, f.Name)); err != nil || s.Size() != f.Bytes {
			missing, bytes = append(missing, f), bytes+f.Bytes
		}
	}
	if len(missing) == 0 {
		return nil
	}
	c.Log.Info("fetching the history from the object storage", "place", c.Store.String(), "position", m.Place.End.String(),
		"files", len(missing), "bytes", bytes)
	for i := range missing {
		err := c.fetch(ctx, &missing[i], filepath.Join(dir, missing[i].Name))
		if err != nil && missing[i].Large() && ctx.Err() == nil {
			c.Log.Error("large values cannot be fetched from the object storage; statements that read them fail", "error", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// inherit takes over the location and returns its manifest, or nil if it has no history.
func (c *Copy) inherit(ctx context.Context) (*archive.Manifest, error) {
	for {
		h, m, tag, err := c.head(ctx)
		if err != nil || m == nil {
			return nil, err
		}
		if system := c.System(); system != "" && h.System != "" && system != h.System {
			return nil, fmt.Errorf("%s has the history of another primary: give this agent a different cluster.id or "+
				"storage.url", c.Store)
		}
		if c.rival.tag != "" && c.rival.tag != tag && !h.Released {
			return nil, fmt.Errorf("%s is in use by an agent on host %s: give this agent a different cluster.id or storage.url",
				c.Store, h.Host)
		}
		err = c.checkWriterGone(h, tag)
		if err == nil {
			return m, c.take(ctx, h, m, tag)
		}
		var b busy
		if !errors.As(err, &b) {
			return nil, err
		}
		c.Log.Info("waiting before the history is restored", "place", c.Store.String(), "reason", err)
		if !pace.Sleep(ctx, min(b.left, c.Interval)+time.Millisecond) {
			return nil, ctx.Err()
		}
	}
}

// fetch downloads an object to a file atomically and durably.
func (c *Copy) fetch(ctx context.Context, f *archive.File, name string) error {
	ctx, cancel := transferTimeout(ctx, f)
	defer cancel()
	if err := durable.Replace(name, 0o600, func(w *os.File) error { return c.read(ctx, f, w) }); err != nil {
		return fmt.Errorf("fetch %s: %w", f.Name, err)
	}
	return nil
}
