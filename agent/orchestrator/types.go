// Package orchestrator turns a predicted state into a running PostgreSQL server: it plans an instance, builds it
// after approval, enforces its limits, connects clients and removes it. The engine plans and connects through it; the
// cluster's executor creates, alters and drops. It does not decide on approvals and never connects to the primary.
package orchestrator

import (
	"context"
	"time"

	"foreshadow/agent/orchestrator/build/masking"
	"foreshadow/agent/orchestrator/build/planonly"
	"foreshadow/agent/orchestrator/build/seed"
	"foreshadow/agent/orchestrator/host/kubernetes"
	"foreshadow/agent/postgres/restore"
	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/sql/history"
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

	Generation     int   `json:"generation,omitempty"` // the number of rebuilds
	Copies         int   `json:"copies,omitempty"`     // how many named copies may exist at once
	CopyTTLSeconds int64 `json:"copy_ttl_seconds,omitempty"`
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

// Source is a database from which instances are made. Statistics may be nil.
type Source struct {
	Predictor Predictor
	Store     Store
	SystemID  string // of the primary; keeps backtest statements from running there
	// Statistics returns the latest available planner statistics of the primary.
	Statistics func(ctx context.Context) (planonly.Statistics, error)
	Partitions []forecast.Reference // each partition with each of its ancestors
	References []forecast.Reference // each table with each table that it references
	Excluded   history.Exclusions
	// RenewLoad adds the statements that the primary now executes to the forecast. It may be nil.
	RenewLoad func(ctx context.Context) error
}

// Predictor forecasts the primary's state.
type Predictor interface {
	PredictedState(ctx context.Context, horizon time.Time) (forecast.PredictedState, error)
	// VolumesFrom forecasts from an earlier time; see predict.Runner.VolumesFrom.
	VolumesFrom(ctx context.Context, cut, horizon time.Time, measured bool, rows map[string]int64) ([]forecast.TableVolume, error)
}

// Store returns the rows of the source at an LSN.
type Store interface {
	// Relations returns the tables that existed at an LSN; 0 means now.
	Relations(ctx context.Context, asOf history.LSN) ([]change.Relation, error)
	Position(ctx context.Context) (history.LSN, time.Time, error)
	seed.Store
	seed.Sampler
	LSNAt(ctx context.Context, at time.Time) (history.LSN, error)
	// ChangedSince returns the tables that migrations may have altered after an LSN, and the tables that were dropped.
	ChangedSince(lsn history.LSN) (altered, dropped []string)
	// Complete waits until the store has the current state of all tables, or returns an error.
	Complete(ctx context.Context) error
	// Pin retains the history at an LSN while an instance is built from it.
	Pin(ctx context.Context, name string, at history.LSN) error
	Unpin(ctx context.Context, name string) error
	// Series returns measurements, including the last values of sequences.
	Series(ctx context.Context, f forecast.SeriesFilter) ([]forecast.Series, error)
}

// Schema dumps a source's schema as three psql scripts: roles, pre-data and post-data. The caller copies the files
// immediately and skips empty paths.
type Schema interface {
	SchemaDump(ctx context.Context, source string) (roles, pre, post string, err error)
	// Properties returns what a dump omits: the database's collation, settings and privileges.
	Properties(source string) restore.Database
}

// Request asks for a plan. At most one of Horizon and AsOf may be set; with neither, the instance is a copy of the
// source.
type Request struct {
	Name    string
	Source  string
	Horizon time.Duration // from now
	AsOf    history.AsOf
	Params  map[string]string // the WITH list
	Apply   *Apply            // alternative to the apply parameter
	Now     time.Time         // zero means the current time
	Later   bool              // built later, so skip the disk space check
	Trial   bool              // the plan is only checked, not built
}

// Instance is a row of foreshadow.instances.
type Instance struct {
	Name, State, Source, Fidelity string
	Backend                       string
	Horizon                       time.Time // zero when none
	AsOfLSN                       string
	RequestID                     int64
	SizeBytes, MaxSize            int64
	CreatedAt, ExpiresAt          time.Time
	Message                       string
	Connections                   int
	Volume                        string  // what-if parameter
	Share, Load                   float64 // sample fraction and what-if load factor; 0 if unset
}

// Operation is a row of foreshadow.operations.
type Operation struct {
	Operation, Object, Phase string
	Done, Total              int64
	Unit                     string
	StartedAt, UpdatedAt     time.Time
	Finished                 bool
	Message                  string
}

// ReportRow is a row of foreshadow.instance_reports. Counts are -1 if they do not apply.
type ReportRow struct {
	Name          string `json:"name"`
	Relation      string `json:"relation"`
	SourceRows    int64  `json:"source_rows"`
	ProjectedRows int64  `json:"projected_rows"`
	ActualRows    int64  `json:"actual_rows"`
	SizeBytes     int64  `json:"size_bytes"`
	CheckName     string `json:"check_name"`
	Result        string `json:"result"`
}

// States of an instance.
const (
	Planned  = "planned"
	Building = "building"
	Ready    = "ready"
	Failed   = "failed" // only the record with the reason remains
	Dropping = "dropping"
)
