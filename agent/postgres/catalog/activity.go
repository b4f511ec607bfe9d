package catalog

import "context"

// Activity describes how much a table or an index has been used.
type Activity struct {
	OID          uint32
	Relation     string // qualified and quoted
	Schema, Name string
	IsIndex      bool
	Root         uint32 // of a partition; otherwise 0
	Pages        float64
	Counters
}

// Counters are cumulative statistics. They include the work of transactions that were rolled back.
type Counters struct {
	Scans                     float64 // of a table, with those of its indexes
	Inserts, Updates, Deletes float64 // in rows
	KeyChecks                 float64 // the scans that foreign keys may have caused
}

// Plus returns the sums of the counters.
func (c Counters) Plus(other Counters) Counters {
	return Counters{c.Scans + other.Scans, c.Inserts + other.Inserts, c.Updates + other.Updates, c.Deletes + other.Deletes,
		c.KeyChecks + other.KeyChecks}
}

// Times returns the counters multiplied by a factor.
func (c Counters) Times(factor float64) Counters {
	return Counters{c.Scans * factor, c.Inserts * factor, c.Updates * factor, c.Deletes * factor, c.KeyChecks * factor}
}

// Since returns the growth of the counters. ok is false if they have been reset meanwhile.
func (c Counters) Since(earlier Counters) (growth Counters, ok bool) {
	growth = Counters{c.Scans - earlier.Scans, c.Inserts - earlier.Inserts, c.Updates - earlier.Updates,
		c.Deletes - earlier.Deletes, max(0, c.KeyChecks-earlier.KeyChecks)}
	return growth, min(growth.Scans, growth.Inserts, growth.Updates, growth.Deletes) >= 0
}

// ReadActivity returns the activity of all tables and indexes.
func ReadActivity(ctx context.Context, q Querier) ([]Activity, error) {
	return Rows[Activity](ctx, q, sqlFile("activity"))
}
