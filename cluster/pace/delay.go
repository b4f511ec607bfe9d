package pace

import "time"

// Delay is background work that waits for its next attempt. Task and Reason become labels of a metric that every login
// can read, so they are fixed phrases without names or values.
type Delay struct {
	Task   string // such as "reading the WAL position"
	Reason string
	Until  time.Time
}
