package forecast

import "time"

// Threshold is a level that a forecast may reach: either a built-in kind of limit or a caller-supplied value.
type Threshold struct {
	Kind   string // such as disk; empty for a caller-supplied value
	Object string // the limit's object; empty for any
	// Series lists the series whose sum is compared with Max, such as a table's heap, index and TOAST bytes.
	Series []string
	Max    float64
	Of     string // if set, Max is a fraction of this series' last value
}

// Prospect holds the limits that the run at At forecast for a threshold, with dates up to Until. Only a threshold with
// a Kind can have several. Unknown lists the objects whose history is too short.
type Prospect struct {
	At      time.Time
	Until   time.Time
	Limits  []Limit
	Unknown []string
}

// LimitKinds are all kinds of limits.
var LimitKinds = []string{"integer_key", "sequence", "transaction_ids", "multixacts", "disk", "cpu", "memory",
	"connections", "table_size", "toast_size", "toast_values", "partition_range", "text_length", "integer_range",
	"numeric_range", "check_bound", "not_null"}

// ColumnLimits are the kinds that are reported only once a column uses half of its capacity.
var ColumnLimits = LimitKinds[len(LimitKinds)-5:]
