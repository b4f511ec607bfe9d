package plan

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/orchestrator/builder/masking"
	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/cluster/state"
	"foreshadow/forecast"
)

// InstanceConfig is the plan of an instance, which is approved and then built. It is hashed, so its JSON is canonical:
// fixed field order, sorted lists, whole numbers, UTC seconds.
type InstanceConfig struct {
	Name                 string               `json:"name"`
	Source               string               `json:"source"`
	Backend              string               `json:"backend"`
	PlannedAt            time.Time            `json:"planned_at"`
	Horizon              time.Time            `json:"horizon"`
	TTLSeconds           int64                `json:"ttl_seconds"`
	ForecastRun          int64                `json:"forecast_run"`
	InstanceSize         InstanceSize         `json:"instance_size"`
	StorageCapacity      StorageCapacity      `json:"storage_capacity"`
	NetworkConfiguration NetworkConfiguration `json:"network_configuration"`
	DataSeed             DataSeed             `json:"data_seed"`
	Masking              *masking.Plan        `json:"masking,omitempty"`  // plans of earlier versions have none
	Excluded             []string             `json:"excluded,omitempty"` // by source.exclude, for the approvers
	Cost                 Cost                 `json:"cost"`
	Volume               string               `json:"volume,omitempty"` // what-if parameter, already applied to Growth
	Load                 float64              `json:"load,omitempty"`   // factor on the forecast load in rehearsals; 0 means 1
	Apply                *Apply               `json:"apply,omitempty"`
	Kubernetes           *kubernetes.Place    `json:"kubernetes,omitempty"` // only for that backend
	// Clock is "horizon", "application" or "real". It is empty, meaning real, in plans without a horizon and plans of
	// earlier versions.
	Clock       string    `json:"clock,omitempty"`
	ClockReason string    `json:"clock_reason,omitempty"` // why the plan fell back to the real clock
	Backtest    *Backtest `json:"backtest,omitempty"`
	// BacktestVerdict tells the approvers of an instance with a horizon how accurate an earlier prediction was.
	BacktestVerdict string `json:"backtest_verdict,omitempty"`
	// For the approvers, NotGrowing names the large tables that get no new rows, and ShortHistory those that grow
	// according to less than a year of history.
	NotGrowing   []string `json:"not_growing,omitempty"`
	ShortHistory []string `json:"short_history,omitempty"`

	Generation     int   `json:"generation,omitempty"` // the number of rebuilds
	Copies         int   `json:"copies,omitempty"`     // how many named copies may exist at once
	CopyTTLSeconds int64 `json:"copy_ttl_seconds,omitempty"`

	Follow  bool `json:"follow,omitempty"`            // the agent keeps the instance at the primary's schema
	Replace bool `json:"replaces_instance,omitempty"` // takes the place of the instance of a policy's last run

	partitions []forecast.Reference // of the source; known only during planning
}

// Apply is a migration that is tested on copies of the instance when it is ready. The orchestrator only plans it.
type Apply struct {
	Script string            `json:"script"`
	With   map[string]string `json:"with,omitempty"` // as in TEST RELEASE
	Drop   bool              `json:"drop,omitempty"` // drop the instance after the test
	// Upgrade (a major version) or Settings is tested instead of Script.
	Upgrade  int               `json:"upgrade,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
}

// InstanceSize is the CPU and memory for an instance, with the settings derived from them.
type InstanceSize struct {
	CPU      int               `json:"cpu"`
	Memory   int64             `json:"memory_bytes"`
	Settings map[string]string `json:"settings"`
}

// StorageCapacity is the expected disk usage and its limit.
type StorageCapacity struct {
	Estimate int64 `json:"estimate_bytes"`
	Max      int64 `json:"max_bytes"`
}

// NetworkConfiguration describes how an instance is reached: through a Unix socket or, in Kubernetes, a port that only
// the agent may use.
type NetworkConfiguration struct {
	Listen         string `json:"listen"`
	Database       string `json:"database"`
	MaxConnections int    `json:"max_connections"`
	// ApproversRead lets members of the two approving accounts who have no role on the primary read all rows of the
	// instance. ApproversOwn also gives them the privileges of the table owners, for example to modify tables and
	// refresh materialized views. Both are part of the approved plan.
	ApproversRead bool `json:"approvers_read"`
	ApproversOwn  bool `json:"approvers_own,omitempty"`
}

// DataSeed specifies the initial rows of the instance and their growth.
type DataSeed struct {
	Source     string        `json:"source"`
	LSN        string        `json:"lsn"`
	Fidelity   string        `json:"fidelity"`
	Share      float64       `json:"share,omitempty"` // fraction of the rows in a sample
	Quantile   float64       `json:"quantile"`
	RandomSeed int64         `json:"random_seed"`
	Growth     []TableGrowth `json:"growth"` // sorted by relation; unlisted tables keep their rows
}

// TableGrowth is the expected size of a table at the requested quantile. Rows is the target count; RowsNow is
// informational.
type TableGrowth struct {
	Relation string `json:"relation"`
	RowsNow  int64  `json:"rows_now"`
	Rows     int64  `json:"rows"`
	Bytes    int64  `json:"bytes"`
	// Share is the estimated fraction of the rows in a sample, including rows that other tables reference.
	Share float64 `json:"share,omitempty"`
	// LastWeek is the fraction of the new rows that the forecast expects in the last week before the horizon.
	LastWeek float64 `json:"last_week,omitempty"`
}

// Cost is the resource estimate shown to approvers.
type Cost struct {
	Rows         int64 `json:"rows"`
	DiskBytes    int64 `json:"disk_bytes"`
	MemoryBytes  int64 `json:"memory_bytes"`
	BuildSeconds int64 `json:"build_seconds"`
}

// ParseConfig parses a canonical plan. Unknown fields are errors, because they would not be built.
func ParseConfig(plan string) (InstanceConfig, error) {
	var c InstanceConfig
	if err := state.DecodePlan(plan, &c); err != nil {
		return c, fmt.Errorf("read instance plan: %w", err)
	}
	return c, nil
}

// Timestamp returns a time in the form that plans and records store.
func Timestamp(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// Hosted reports whether the instance's host offers more than SQL; see kubernetes.ErrSQLOnly.
func (c *InstanceConfig) Hosted() bool { return c.Kubernetes == nil || c.Kubernetes.Hosted() }

// UsesAgentPrograms reports whether the instance's host has the same PostgreSQL programs as the agent.
func (c *InstanceConfig) UsesAgentPrograms() bool {
	return c.Kubernetes == nil || c.Kubernetes.Image == c.Kubernetes.AgentImage
}

// PlanOnly reports whether the instance has statistics but no rows.
func (c *InstanceConfig) PlanOnly() bool { return c.DataSeed.Fidelity == FidelityPlan }

// HostName names the instance's pod, and begins the names of its servers. Each rebuild has another.
func (c *InstanceConfig) HostName() string {
	if c.Generation == 0 {
		return c.Name
	}
	return c.Name + "-" + strconv.Itoa(c.Generation)
}

// BaselineID names the stopped copy of the instance as built.
func (c *InstanceConfig) BaselineID() string { return c.HostName() + ".baseline" }

// NewServerID returns an unused name for a server of the instance.
func (c *InstanceConfig) NewServerID() string {
	return c.HostName() + "." + strings.ToLower(rand.Text()[:8])
}

// HostNameOf returns the HostName with which a server's name begins.
func HostNameOf(serverID string) string {
	name, _, _ := strings.Cut(serverID, ".")
	return name
}

// Approvers returns the rights of approvers in the instance.
func (c *InstanceConfig) Approvers() inside.Approvers {
	return inside.Approvers{Read: c.NetworkConfiguration.ApproversRead, Own: c.NetworkConfiguration.ApproversOwn}
}

// Lease returns a Lease for a running server. The caller sets Release.
func (c *InstanceConfig) Lease(running *host.Server) *host.Lease {
	return &host.Lease{Server: running, Details: host.Details{Name: c.Name, Source: c.Source, Horizon: c.Horizon,
		Load: cmp.Or(c.Load, 1), Empty: c.PlanOnly(), Sample: c.DataSeed.Fidelity == FidelitySample,
		Memory: c.InstanceSize.Memory, Backdated: c.Backdating()}}
}
