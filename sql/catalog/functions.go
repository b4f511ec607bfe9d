package catalog

import (
	"slices"

	"foreshadow/forecast/series"
	"foreshadow/sql/quote"
)

// Functions lists the table functions of schema foreshadow. Implementations receive only arguments within their ranges.
var Functions = []Function{
	{
		Name: "predicted_state",
		Comment: "The expected volume of each table at a horizon, and how many seconds likely schema changes would " +
			"block clients",
		Params: []Param{
			{Name: "horizon", Type: "interval", Max: MaxHorizon},
		},
		Columns: []Column{
			text("relation"),
			text("measure"),
			double("now"),
			double("p10"),
			double("p50"),
			double("p90"),
		},
	},
	{
		Name:    "forecast",
		Comment: "Forecast of one series at any horizon and level",
		Params: []Param{
			{Name: "series", Type: "text"},
			{Name: "horizon", Type: "interval", Max: MaxHorizon},
			{Name: "level", Type: "double precision", Default: "95", Min: 1, Max: 99.99},
		},
		Columns: []Column{
			timestamptz("at"),
			double("mean"),
			double("lo"),
			double("hi"),
			text("model"),
			bigint("run_id"),
			timestamptz("trained_from"),
			timestamptz("trained_to"),
			integer("backtest_origins"),
			double("mase"),
			double("skill"),
			double("coverage"),
		},
	},
	{
		Name:    "chart",
		Comment: "History, median and interval of a series, drawn for a terminal",
		Params: []Param{
			{Name: "series", Type: "text"},
			{Name: "horizon", Type: "interval", Default: "'30 days'", Max: MaxHorizon},
			{Name: "width", Type: "integer", Default: "100", Min: 40, Max: 400},
			{Name: "height", Type: "integer", Default: "20", Min: 5, Max: 100},
		},
		Columns: []Column{
			text("chart"),
		},
	},
	{
		Name: "assess_ddl",
		Comment: "The impact of schema changes, one row per relation: locks, work, duration, blocked load, disk " +
			"space, verdict, and when the verdict changes",
		Params: []Param{
			{Name: "sql", Type: "text"},
			{Name: "horizon", Type: "interval", Default: "NULL", Max: MaxHorizon},
		},
		Columns: []Column{
			integer("statement"),
			text("command"),
			text("relation"),
			text("lock"),
			text("blocks"),
			text("work"),
			double("rows"),
			double("bytes"),
			double("hold_p10"),
			double("hold_p50"),
			double("hold_p90"),
			double("wait"),
			double("conflicting"),
			double("queued"),
			double("disk_bytes"),
			double("wal_bytes"),
			double("replica_lag"),
			text("breaks"),
			text("verdict"),
			text("because"),
			timestamptz("changes_on"),
			timestamptz("changes_early"),
			text("becomes"),
			timestamptz("best_hour"),
			text("safer"),
		},
	},
	{
		Name: "low_load_windows",
		Comment: "The period with the lowest expected load on each of the next seven days. hit_rate is how often, in " +
			"backtests with the same lead time, the chosen period's load exceeded the day's lowest by at most a " +
			"tenth of the day's mean",
		Params: []Param{
			{Name: "duration", Type: "interval", Default: "'1 hour'", Max: 1},
			{Name: "series", Type: "text", Default: quote.Literal(series.LoadTotalTimeMS.Name)},
		},
		Columns: []Column{
			timestamptz("window_start"),
			timestamptz("window_end"),
			double("expected"),
			double("day_mean"),
			double("hit_rate"),
			integer("tested"),
		},
	},
	{
		Name: "plan_changes",
		Comment: "The statements whose plan or cost changes by the horizon of an instance with fidelity = plan, " +
			"ordered by added cost; statements that could not be planned come last",
		Params: []Param{
			{Name: "instance", Type: "text"},
		},
		Columns: []Column{
			text("statement"),
			text("plan_now"),
			text("plan_then"),
			double("cost_now"),
			double("cost_then"),
			timestamptz("flips_at"),
			text("what"),
			double("time_share"),
		},
	},
	{
		Name:    "diff",
		Comment: "The differences in a table between two points in time, each a timestamp or an LSN; one row per key",
		Params: []Param{
			{Name: "relation", Type: "text"},
			{Name: "t1", Type: AnyTime},
			{Name: "t2", Type: AnyTime},
		},
		Columns: []Column{
			text("change"),
			jsonb("primary_key"),
			jsonb("before"),
			jsonb("after"),
			textArray("changed_columns"),
		},
	},
	scriptFunction("undo", undoComment, Param{Name: "t1", Type: AnyTime}, Param{Name: "t2", Type: AnyTime}),
	scriptFunction("undo", undoComment, Param{Name: "xid", Type: "bigint"}),
	scriptFunction("redo", redoComment, Param{Name: "t1", Type: AnyTime}, Param{Name: "t2", Type: AnyTime}),
	scriptFunction("redo", redoComment, Param{Name: "xid", Type: "bigint", Default: "NULL"}),
}

const (
	undoComment = "A script for the primary that reverses one transaction, or the commits after t1 and up to t2"
	redoComment = "A script for the primary that reapplies the commits that the last failover lost, one lost " +
		"transaction, or the commits after t1 and up to t2"
)

// scriptFunction defines an overload of undo or redo. Its leading parameters select the commits.
func scriptFunction(name, comment string, leading ...Param) Function {
	return Function{
		Name:    name,
		Comment: comment,
		Params: slices.Concat(leading, []Param{
			{Name: "tables", Type: "text[]", Default: "NULL"},
			{Name: "keep_columns", Type: "text[]", Default: "NULL"},
		}),
		Columns: []Column{
			text("kind"),
			text("relation"),
			text("statement"),
		},
	}
}
