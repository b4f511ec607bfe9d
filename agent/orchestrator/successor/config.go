package successor

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Request asks for a plan.
type Request struct {
	Name    string
	Source  string            // the database whose statement it was; a successor has all of the primary's
	Horizon time.Duration     // from now; 0 plans for today's size
	Params  map[string]string // of WITH
	Now     time.Time         // zero = the clock
}

// Config is the plan of a successor: what is approved and built. It is hashed, so its JSON is canonical: fixed field
// order, sorted lists, whole numbers, UTC seconds.
type Config struct {
	Role      string    `json:"role"` // always "successor", which no other plan has
	Name      string    `json:"name"`
	Source    string    `json:"source"`
	PlannedAt time.Time `json:"planned_at"`
	Horizon   time.Time `json:"horizon"`
	Of        Identity  `json:"primary"`
	Size      Size      `json:"size"`
	Machine   Machine   `json:"machine"`
	Burden    Burden    `json:"burden"`
	Access    string    `json:"access"`
	Notes     []string  `json:"notes"`
}

// Identity is the primary that is copied.
type Identity struct {
	SystemID string `json:"system_id"`
	Version  string `json:"version"`
	Where    string `json:"where"` // host, port and role, without a password
}

// Size is in bytes. Needed is the disk for the data at the horizon with the log and a reserve.
type Size struct {
	Now       int64   `json:"now_bytes"`
	AtHorizon int64   `json:"at_horizon_bytes"`
	Quantile  float64 `json:"quantile"`
	Needed    int64   `json:"needed_bytes"`
	Free      int64   `json:"free_bytes"`
}

// Burden is what a successor costs the primary at most.
type Burden struct {
	Slot        string `json:"slot"`
	WALKeep     int64  `json:"wal_keep_bytes"`
	Rate        int64  `json:"rate_bytes_per_second"` // 0 = without bound
	Connections int    `json:"connections"`
}

// ParseConfig parses a canonical plan. Unknown fields are errors, because they would not be built.
func ParseConfig(plan string) (Config, error) {
	var c Config
	d := json.NewDecoder(strings.NewReader(plan))
	d.DisallowUnknownFields()
	if err := d.Decode(&c); err != nil {
		return c, fmt.Errorf("read plan of a successor: %w", err)
	}
	return c, nil
}

// Machine is how the server will run. Settings are those that differ from the primary's.
type Machine struct {
	Dir      string            `json:"dir"`
	Listen   string            `json:"listen"`  // until it takes over
	Prewarm  bool              `json:"prewarm"` // its cache can be filled before it takes over
	CPU      int               `json:"cpu"`
	Memory   int64             `json:"memory_bytes"`
	Settings map[string]string `json:"settings"`
}
