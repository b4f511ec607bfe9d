package offsite

import (
	"context"
	"errors"
	"fmt"
	"time"

	"foreshadow/agent/shadow/archive"
)

// acquire ensures that this process owns the location for the history of ours, and returns the stored manifest or nil.
//
// A process may take over a location only if its data directory has all of the stored history. Record numbers cannot
// show this: after a restore from a backup, or after another agent continued from the location, the directory can be
// further along on a diverged history. The common state is therefore recorded before each upload.
func (c *Copy) acquire(ctx context.Context, a *archive.Archive, ours *archive.Manifest) (*archive.Manifest, error) {
	if a.Manifest().Common == nil { // nothing was uploaded yet, or only by an earlier release
		if err := a.Share(&ours.Place, time.Time{}); err != nil {
			return nil, err
		}
	}
	h, m, tag, err := c.head(ctx)
	if err != nil {
		return nil, err
	}
	if c.tag != "" && tag == c.tag || h.Writer == c.writer { // the response to the last write may have been lost
		c.tag = tag
		return m, nil
	}
	c.tag = ""
	if m != nil && m.Shadow != ours.Shadow {
		return nil, errors.New("the location contains another history: give this agent a different cluster.id or storage.url")
	}
	if m != nil && !a.Manifest().Has(m) {
		return nil, errors.New("the location has a later state of this history than the data directory: start with an " +
			"empty data directory to continue from it, or set another storage.url")
	}
	if err := c.checkWriterGone(h, tag); err != nil {
		return nil, err
	}
	if err := c.take(ctx, h, m, tag); err != nil {
		return nil, err
	}
	return m, nil
}

// withHeartbeat runs f and rewrites the head at every interval as a heartbeat. It cancels f if another agent takes over.
func (c *Copy) withHeartbeat(ctx context.Context, m *archive.Manifest, f func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(c.Interval):
			}
			if err := c.heartbeat(ctx, m); err != nil {
				cancel(err)
				return
			}
		}
	}()
	err := f(ctx)
	close(stop)
	<-stopped
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// heartbeat sends one heartbeat. It fails only if another agent has taken over; other errors wait for the next interval.
func (c *Copy) heartbeat(ctx context.Context, m *archive.Manifest) error {
	h, _, tag, err := c.head(ctx)
	if err == nil && h.Writer != c.writer {
		c.tag = ""
		return errTaken
	}
	if err == nil {
		c.tag = tag
		err = c.write(ctx, m, false)
	}
	if errors.Is(err, errTaken) {
		return err
	}
	return nil
}

var errTaken = errors.New("another agent has taken over the location")

// checkWriterGone returns nil if the location's writer has released it or has been silent for long enough.
func (c *Copy) checkWriterGone(h head, tag string) error {
	if tag == "" || h.Released {
		return nil
	}
	if c.rival.tag != tag {
		c.rival = rival{tag, time.Now()}
	}
	if left := missedHeartbeats*c.Interval - time.Since(c.rival.since); left > 0 {
		return busy{h.Host, h.At, left}
	}
	return nil
}

// busy means that another agent may still be writing to the location.
type busy struct {
	host string
	at   time.Time
	left time.Duration
}

func (b busy) Error() string {
	return fmt.Sprintf("an agent on host %s wrote to the location at %s; if it is silent for another %s, this "+
		"agent takes over", b.host, b.at.Format(time.RFC3339), b.left.Round(time.Second))
}

// take takes over the location, keeps the objects that its manifest lists, and deletes the rest. Nothing is uploaded
// before this. A former writer then fails at its next manifest write, and deletes only objects that it saw earlier.
func (c *Copy) take(ctx context.Context, h head, m *archive.Manifest, tag string) error {
	names, err := c.Store.List(ctx)
	if err != nil {
		return err
	}
	clear(c.stored)
	if m != nil {
		for _, f := range m.Files() {
			c.stored[object(&f)] = true
		}
	}
	for _, name := range h.Only {
		c.stored[name] = true
	}
	c.tag, c.remoteOnly = tag, h.Only
	if err := c.write(ctx, m, false); err != nil {
		c.tag = "" // the other writer still owns the location
		return err
	}
	for _, name := range names {
		if name != headName && !c.stored[name] {
			if err := c.Store.Delete(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}
