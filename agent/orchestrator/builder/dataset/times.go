package dataset

import (
	"fmt"
	"time"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

const timeFormat = "2006-01-02 15:04:05.999999-07"

// Timestamp returns SQL that converts a value of the column to a timestamp.
func (c *Column) Timestamp(v string) string {
	clock := c.Form.Clock
	switch {
	case clock != nil && c.Is(types.UUID): // many times faster than the general form
		return "to_timestamp(" + clock.FromTicks("('x' || encode(uuid_send("+v+"), 'hex'))::bit(48)::bigint") + ")"
	case clock != nil:
		return "to_timestamp(" + clock.Seconds(v) + ")"
	case c.Ticks == 0:
		return v
	}
	return fmt.Sprintf("to_timestamp(CASE WHEN %s > 0 THEN %s::float8 / %d END)", v, v, c.Ticks)
}

// Timestamp returns an SQL literal for a time.
func Timestamp(at time.Time) string {
	return "timestamptz " + quote.Literal(at.UTC().Format(timeFormat))
}

// Interval returns an SQL literal for a duration, in whole seconds.
func Interval(d time.Duration) string { return fmt.Sprintf("interval '%.0f seconds'", d.Seconds()) }

// At returns SQL for the column's value in a row, as a timestamptz.
func (c *Column) At(row string) string {
	return "(" + c.Timestamp(row+"."+c.Ident()) + ")::timestamptz"
}

// FromTimestamp returns SQL that converts a timestamp to the column's type.
func (c *Column) FromTimestamp(at string) string {
	if c.Ticks > 0 {
		at = fmt.Sprintf("extract(epoch FROM %s) * %d", at, c.Ticks)
	}
	return "(" + at + ")::" + c.TypeName
}

// IsRealTime returns the SQL condition that a value of the column is not a placeholder, such as Go's zero time. The
// date 1970-01-01 may be a birthday.
func (c *Column) IsRealTime(v string) string {
	if c.Ticks > 0 {
		return fmt.Sprintf("%s > 0 AND %s <> 2147483647", v, v)
	}
	return fmt.Sprintf("%s BETWEEN '1901-01-01' AND '2999-01-01' AND (%t OR %s <> 'epoch')", v, c.Is(types.Date), v)
}

// PartOf returns SQL for a date part of a row whose time has moved.
func (c *Column) PartOf(row, moved string) string {
	return quote.Fill("CASE WHEN {row}.{column} > 0 AND isfinite({row}.{time}) "+
		"THEN date_part({field}, {moved})::integer ELSE {row}.{column} END", quote.Fields{
		"row":    row,
		"column": c,
		"time":   c.Part.Source,
		"field":  quote.Literal(c.Part.Field),
		"moved":  moved,
	})
}
