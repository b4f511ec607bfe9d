package successor

import (
	"fmt"
	"time"

	"foreshadow/cluster/state"
)

// Request asks for a plan.
type Request struct {
	Name    string
	Source  string            // the database in which the statement ran; a successor copies all databases
	Horizon time.Duration     // from now; 0 plans for today's size
	Params  map[string]string // the WITH list
	Now     time.Time         // zero means the current time

	// Growth is set by the primary's agent when it asks another agent for the plan, because it has the forecasts.
	Growth *Growth
}

// Growth is what the forecasts expect until the horizon.
type Growth struct {
	Bytes       int64
	Connections bool // max_connections will be reached
}

// Config is the plan of a successor, which is approved and then built. It is hashed, so its JSON is canonical: fixed
// field order, sorted lists, whole numbers, UTC seconds.
type Config struct {
	Role      string        `json:"role"` // always "successor"; distinguishes it from other plans
	Name      string        `json:"name"`
	Source    string        `json:"source"`
	PlannedAt time.Time     `json:"planned_at"`
	Horizon   time.Time     `json:"horizon"`
	Of        Identity      `json:"primary"`
	Size      Size          `json:"size"`
	Machine   Machine       `json:"machine"`
	Burden    PrimaryLimits `json:"burden"`
	Access    string        `json:"access"`
	Notes     []string      `json:"notes"`
}

// Identity identifies the primary that is copied.
type Identity struct {
	SystemID string `json:"system_id"`
	Version  string `json:"version"`
	Where    string `json:"where"` // host, port and role, without a password
}

// Size holds sizes in bytes. Needed is the disk space for the data at the horizon, plus WAL and a reserve.
type Size struct {
	Now       int64   `json:"now_bytes"`
	AtHorizon int64   `json:"at_horizon_bytes"`
	Quantile  float64 `json:"quantile"`
	Needed    int64   `json:"needed_bytes"`
	Free      int64   `json:"free_bytes"`
}

// PrimaryLimits limits a successor's impact on the primary.
type PrimaryLimits struct {
	Slot        string `json:"slot"`
	WALKeep     int64  `json:"wal_keep_bytes"`
	Rate        int64  `json:"rate_bytes_per_second"` // 0 means unlimited
	Connections int    `json:"connections"`
}

// ParseConfig parses a canonical plan. Unknown fields are errors, because they would not be built.
func ParseConfig(plan string) (Config, error) {
	var c Config
	if err := state.DecodePlan(plan, &c); err != nil {
		return c, fmt.Errorf("read plan of a successor: %w", err)
	}
	return c, nil
}

// Machine describes how the server will run. Settings holds the values that differ from the primary's.
type Machine struct {
	Dir      string            `json:"dir"`
	Listen   string            `json:"listen"`  // until the switchover
	Prewarm  bool              `json:"prewarm"` // pg_prewarm is available
	CPU      int               `json:"cpu"`
	Memory   int64             `json:"memory_bytes"`
	Settings map[string]string `json:"settings"`
}
