package measurements

import (
	"context"
	"fmt"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
)

// AppendSchemaEvents stores the schema events that are new, and returns their number.
func (s *Store) AppendSchemaEvents(_ context.Context, events []forecast.SchemaEvent) (n int, err error) {
	if len(events) == 0 {
		return 0, nil
	}
	err = s.journal.transact(func(c *duckdb.Conn) error {
		stored, err := schemaEvents(c)
		if err != nil {
			return err
		}
		have := map[forecast.SchemaEvent]bool{}
		for _, e := range stored {
			have[eventKey(e)] = true
		}

		var fresh []forecast.SchemaEvent
		for _, e := range events {
			if key := eventKey(e); !have[key] {
				have[key] = true
				fresh = append(fresh, e)
			}
		}

		if n = len(fresh); n == 0 {
			return nil
		}
		if err := writeSchemaEvents(c, fresh); err != nil {
			return err
		}
		return s.journal.note(c, kindSchemaEvents, fresh)
	})
	if err != nil {
		return 0, fmt.Errorf("store schema events: %w", err)
	}
	return n, nil
}

// eventKey returns the deduplication key of an event, which ignores its source.
func eventKey(e forecast.SchemaEvent) forecast.SchemaEvent {
	e.At, e.Source = e.At.UTC().Truncate(time.Microsecond), ""
	return e
}

func writeSchemaEvents(c *duckdb.Conn, events []forecast.SchemaEvent) error {
	rows := make([][]any, len(events))
	for i, e := range events {
		rows[i] = []any{e.At, e.Relation, e.Kind, e.Object, e.Source}
	}
	return c.Insert("schema_events", rows)
}

// SchemaEvents returns the stored schema events, oldest first.
func (s *Store) SchemaEvents(context.Context) ([]forecast.SchemaEvent, error) {
	c, err := s.journal.connect()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return schemaEvents(c)
}

func schemaEvents(c *duckdb.Conn) ([]forecast.SchemaEvent, error) {
	return duckdb.Collect[forecast.SchemaEvent](c.Rows("SELECT relation, kind, object, ts, source FROM schema_events " +
		"ORDER BY ts, rowid"))
}
