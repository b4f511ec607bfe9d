package pgwire

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"foreshadow/pgwire/encode"
)

// notified is called from another goroutine when the session has notifications. An idle client gets them immediately,
// any other at the end of its transaction.
func (c *client) notified() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.idle {
		return
	}
	c.sendNotifications()
	if err := c.out.flush(); err != nil {
		c.log.Debug("sending a notification", "error", err)
	}
}

func (c *client) sendNotifications() {
	for _, m := range c.sess.Notifications() {
		c.out.send(&pgproto3.NotificationResponse{PID: m.PID, Channel: clean(m.Channel), Payload: clean(m.Payload)})
	}
}

// setIdle records whether the client is idle outside a transaction. While it is, only notified writes to the
// connection. A returned write error ends the connection.
func (c *client) setIdle(idle bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = idle
	if idle {
		c.sendNotifications() // those that arrived while ReadyForQuery was written
		return c.out.flush()
	}
	return c.out.err
}

// sendStatus sends ParameterStatus for new and changed parameters.
func (c *client) sendStatus() {
	status := c.sess.Status()
	for _, name := range slices.Sorted(maps.Keys(status)) {
		value := status[name]
		if name == "client_encoding" {
			value = c.encodingName(value)
		}
		if old, ok := c.reported[name]; ok && old == value {
			continue
		}
		c.reported[name] = value
		c.out.send(&pgproto3.ParameterStatus{Name: name, Value: value})
	}
}

// settings returns the current output formatting parameters.
func (c *client) settings(ctx context.Context) (*encode.Settings, error) {
	status, err := c.sess.Settings(ctx)
	if err != nil {
		return nil, err
	}
	key := [3]string{status["TimeZone"], status["DateStyle"], status["IntervalStyle"]}
	if c.set != nil && c.setFor == key {
		return c.set, nil
	}
	set, err := encode.ParseSettings(status)
	c.set, c.setFor = set, key
	return set, err
}
