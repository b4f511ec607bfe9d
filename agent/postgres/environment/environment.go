// Package environment reads what decides how a server treats statements, apart from the schema: its publications, its event
// triggers, its settings, its invalid indexes and the size of its lock table. An instance lacks these, because they would
// disturb its build. A release test gives them to its disposable copy, so that PostgreSQL itself shows their effect on a
// migration. Nothing here connects to another server, and an Environment has neither rows nor secrets.
package environment

import (
	"context"
	"embed"
	"fmt"
	"math"
	"strconv"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

//go:embed sql
var sqlFiles embed.FS

var sqlFile = catalog.SQLFileReader(sqlFiles)

// Environment is stored in saved loads, so its fields can only be added to.
type Environment struct {
	Publications  []Publication  `json:"publications"`
	EventTriggers []EventTrigger `json:"event_triggers"`
	Settings      []Setting      `json:"settings"`
	LockTable     LockTable      `json:"lock_table,omitzero"` // zero if it is unknown, as for a dump

	InvalidIndexes []InvalidIndex `json:"invalid_indexes,omitempty"`
}

// InvalidIndex is what a failed CREATE INDEX CONCURRENTLY has left behind. A dump lacks it. No query uses it, but its name is
// taken, so IF NOT EXISTS skips a second attempt.
type InvalidIndex struct {
	Name  string `json:"name"`
	Table string `json:"table"` // qualified and quoted
}

// Publication is a publication other than those of an agent.
type Publication struct {
	Name      string           `json:"name"`
	Owner     string           `json:"owner"`
	Actions   string           `json:"actions"` // as in the parameter publish
	AllTables bool             `json:"all_tables"`
	ViaRoot   bool             `json:"via_root"`
	Schemas   []string         `json:"schemas"`
	Tables    []PublishedTable `json:"tables"`
}

// PublishedTable is a table that a publication names. Of a row filter, only the columns matter to a migration, and its
// constants could be personal data.
type PublishedTable struct {
	Name          string   `json:"name"` // qualified and quoted
	Columns       []string `json:"columns"`
	FilterColumns []string `json:"filter_columns"`
}

// EventTrigger is an enabled event trigger on DDL, other than those of an agent.
type EventTrigger struct {
	Name     string   `json:"name"`
	Event    string   `json:"event"`
	Tags     []string `json:"tags"`
	Function string   `json:"function"` // qualified and quoted
}

// Setting is a value with which sessions start. That of the server has neither a role nor a database.
type Setting struct {
	Role       string `json:"role,omitempty"`
	InDatabase bool   `json:"in_database,omitempty"`
	Name       string `json:"name"`
	Value      string `json:"value"`
}

// LockTable holds the numbers from which a server derives the size of its shared lock tables.
type LockTable struct {
	Locks          int `json:"locks"`           // max_locks_per_transaction
	PredicateLocks int `json:"predicate_locks"` // a long transaction can borrow their memory
	Transactions   int `json:"transactions"`    // all processes and prepared transactions
}

// hostSettings matches the settings that concern the host, its logs or its standbys rather than the outcome of a statement.
// Custom settings are left out too, because they often hold secrets.
const hostSettings = `\.|^(log|debug|track|trace|wal|tcp|commit|client|lc|ssl|vacuum|jit)_|_libraries$|_path$(?<!^search_path)|` +
	`tablespace|^(application_name|synchronous_commit|maintenance_work_mem|max_parallel_maintenance_workers|temp_(buffers|file_limit)|` +
	`max_stack_depth|compute_query_id|logical_decoding_work_mem|transaction_(isolation|read_only|deferrable))$`

// Read returns the environment of the current database. It needs no privilege. The session's own timeouts must come from SET,
// because a startup parameter hides the server's value.
func Read(ctx context.Context, q catalog.Querier) (Environment, error) {
	sql := quote.Fill(sqlFile("read"), quote.Fields{"is_of_agent": catalog.AgentPublications, "lock_table": sqlFile("lock_table")})
	found, err := catalog.Values[Environment](ctx, q, sql, hostSettings, catalog.PlannerSettings)
	if err != nil {
		return Environment{}, fmt.Errorf("read the publications, event triggers and settings: %w", err)
	}
	return found[0], nil
}

// Omission is a part of an environment that a copy could not get.
type Omission struct{ Object, Reason string }

// Apply gives a disposable copy the publications, the settings and the invalid indexes. conn is a superuser's, whose own
// settings remain.
func (e Environment) Apply(ctx context.Context, conn *pgx.Conn) ([]Omission, error) {
	if len(e.Publications)+len(e.Settings)+len(e.InvalidIndexes) == 0 {
		return nil, nil
	}
	sql := quote.Fill(sqlFile("settings"), quote.Fields{"environment": e.literal(), "host_settings": quote.Literal(hostSettings)})
	if _, err := conn.Exec(ctx, sql); err != nil {
		return nil, fmt.Errorf("apply production's settings: %w", err)
	}
	if _, err := conn.Exec(ctx, quote.Fill(sqlFile("invalid_indexes"), quote.Fields{"environment": e.literal()})); err != nil {
		return nil, fmt.Errorf("create production's invalid indexes: %w", err)
	}
	return create(ctx, conn, quote.Fill(sqlFile("publications"), quote.Fields{"environment": e.literal()}))
}

// SuperuserRefused is the SQLSTATE with which a copy refuses DDL that runs as a superuser, as in the script of a trusted
// extension. Production's event triggers would then run their owners' code with that privilege.
const SuperuserRefused = "FSEVT"

// DisabledFunction is the constraint name in the error of a function that a copy has disabled, because it could reach another
// server or the host's files. The error's SQLSTATE is that of a missing privilege.
const DisabledFunction = "foreshadow_disabled_function"

// CreateEventTriggers gives a disposable copy the event triggers. A superuser can run no DDL until DisableEventTriggers.
func (e Environment) CreateEventTriggers(ctx context.Context, conn *pgx.Conn) ([]Omission, error) {
	if len(e.EventTriggers) == 0 {
		return nil, nil
	}
	return create(ctx, conn, quote.Fill(sqlFile("event_triggers"),
		quote.Fields{"environment": e.literal(), "refusal": quote.Literal(SuperuserRefused),
			"former_superusers": catalog.FormerSuperusers}))
}

// DisableEventTriggers disables all event triggers of the current database. Such a command fires none.
func DisableEventTriggers(ctx context.Context, conn *pgx.Conn) error {
	if _, err := conn.Exec(ctx, sqlFile("disable_event_triggers")); err != nil {
		return fmt.Errorf("disable the event triggers: %w", err)
	}
	return nil
}

// create runs a script that leaves its omissions in a setting.
func create(ctx context.Context, conn *pgx.Conn, script string) ([]Omission, error) {
	if _, err := conn.Exec(ctx, script); err != nil {
		return nil, fmt.Errorf("create production's objects on the copy: %w", err)
	}
	omissions, err := catalog.Values[[]Omission](ctx, conn, "SELECT current_setting('foreshadow.omissions')::json")
	if err != nil {
		return nil, err
	}
	return omissions[0], nil
}

func (e Environment) literal() string { return restore.JSON(e) + "::jsonb" }

// LockSettings returns the settings with which a server gets lock tables of production's size, or nil if it has them.
func (e Environment) LockSettings(ctx context.Context, q catalog.Querier) (map[string]string, error) {
	if e.LockTable == (LockTable{}) {
		return nil, nil
	}
	own, err := catalog.Values[LockTable](ctx, q, sqlFile("lock_table"))
	if err != nil {
		return nil, fmt.Errorf("read the size of the lock table: %w", err)
	}

	const lowestSetting = 10
	scaled := func(locks int) int {
		return max(lowestSetting, int(math.Round(float64(locks*e.LockTable.Transactions)/float64(own[0].Transactions))))
	}
	if scaled(e.LockTable.Locks) == own[0].Locks {
		return nil, nil
	}
	return map[string]string{
		"max_locks_per_transaction":      strconv.Itoa(scaled(e.LockTable.Locks)),
		"max_pred_locks_per_transaction": strconv.Itoa(scaled(e.LockTable.PredicateLocks)),
	}, nil
}
