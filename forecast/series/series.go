// Package series defines the names of the measured series, for both writers and readers. It holds no values.
package series

import (
	"strings"
	"time"

	"foreshadow/forecast"
)

// Measure describes what a series measures. For a server-wide measure, Name is the series ID, such as load.total_calls.
// For a per-object measure, the ID adds a colon and the object, as in volume.rows:public.orders. Names are stored and
// shown to users, so they must never change.
type Measure struct {
	Name    string
	Kind    string // volume, load, host or limit
	Measure string // short name shown in views
	Unit    string
	Text    string
	Step    time.Duration
}

// Others is the object for all statements that have no separate series.
const Others = "other"

// WALDisk is the object for a dedicated WAL disk. Tablespace disks are named by directory.
const WALDisk = "pg_wal"

// OwnStatement replaces the text of the agent's own statements.
const OwnStatement = "a statement of the agent's own"

const agentPrefix, hostPrefix, keyPrefix = "agent.", "host.", "key."

// Of returns the ID of an object's series.
func (m Measure) Of(object string) string { return m.Name + ":" + object }

// OfAgent returns the same measure for the agent's host, used when the primary is not known to run there.
func (m Measure) OfAgent() Measure {
	m.Name = agentPrefix + strings.TrimPrefix(m.Name, hostPrefix)
	m.Text += ", of the agent's own, which is not known to be the primary's"
	return m
}

// OfKey reports whether id is a key series. Such series reveal a table's values.
func OfKey(id string) bool { return strings.HasPrefix(id, keyPrefix) }

// Parse splits a series ID into its measure and object. The object is empty for a server-wide series.
func Parse(id string) (m Measure, object string, ok bool) {
	name, object, _ := strings.Cut(id, ":")
	if rest, agent := strings.CutPrefix(name, agentPrefix); agent {
		m, ok = measures[hostPrefix+rest]
		return m.OfAgent(), object, ok
	}
	m, ok = measures[name]
	return m, object, ok
}

// Series returns the description of an object's series, or of the server-wide one if object is empty. It has no values.
func (m Measure) Series(object string) forecast.Series {
	id := m.Of(object)
	if object == "" {
		id = m.Name
		object, _, _ = strings.Cut(id, ".")
	}
	return forecast.Series{
		ID: id, Kind: m.Kind, Object: object, Measure: m.Measure, Unit: m.Unit, Source: "sample", Text: m.Text,
		Step: m.Step,
	}
}
