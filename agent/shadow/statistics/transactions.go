package statistics

import (
	"context"
	_ "embed"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/shadow/duckdb"
	"foreshadow/forecast"
	"foreshadow/sql/quote"
)

var (
	//go:embed transactions.sql
	transactionsSQL string
	//go:embed written_rows.sql
	writtenRowsSQL string
)

const (
	minExamples    = 5    // transactions from which a shape is derived
	maxExampleRows = 8000 // for all shapes together
)

// writtenRow is the first row of one write of a transaction. Its values are JSON.
type writtenRow struct {
	key    string
	values map[string]json.RawMessage
}

// Transactions counts the transactions since a time, grouped by their writes, most frequent first.
func (s *Statistics) Transactions(_ context.Context, since time.Time) ([]forecast.Transactions, error) {
	groups, err := s.read(transactionsSQL, since, forecast.MaxTransactionKinds)
	if err != nil || len(groups) == 0 {
		return nil, err
	}

	out := make([]forecast.Transactions, len(groups))
	examples := make([][]string, len(groups)) // each lists the positions of a transaction's rows
	var positions []string
	for i, g := range groups {
		out[i] = forecast.Transactions{Writes: strings.Split(g[0].(string), "\n"), Count: g[1].(int64)}
		if own := strings.Fields(g[2].(string)); len(positions)+len(own) <= maxExampleRows {
			examples[i] = strings.Split(g[2].(string), "\n")
			positions = append(positions, own...)
		}
	}

	rows, err := s.writtenRows(duckdb.Time(groups[0][3]), positions)
	if err != nil {
		return nil, err
	}
	for i := range out {
		out[i].Shapes = shapes(examples[i], rows)
	}
	return out, nil
}

// writtenRows reads the changes at some positions, which have the form lsn/seq. It omits large and erased rows.
func (s *Statistics) writtenRows(since time.Time, positions []string) (map[string]writtenRow, error) {
	if len(positions) == 0 {
		return nil, nil
	}
	changes, err := s.read(quote.Fill(writtenRowsSQL,
		quote.Fields{"positions": quote.Join(positions, ", ", quote.Literal)}), since)

	rows := map[string]writtenRow{}
	for _, c := range changes {
		row := writtenRow{key: c[1].(string)}
		if json.Unmarshal([]byte(c[2].(string)), &row.values) == nil && len(row.values) > 0 {
			rows[c[0].(string)] = row
		}
	}
	return rows, err
}

// shapes describes each write of the example transactions. It returns nil if too few of them can be read.
func shapes(examples []string, rows map[string]writtenRow) []forecast.WriteShape {
	byWrite := map[int][]writtenRow{}
	for _, example := range examples {
		positions := strings.Fields(example)
		if !slices.ContainsFunc(positions, func(at string) bool { return rows[at].values == nil }) {
			for write, at := range positions {
				byWrite[write] = append(byWrite[write], rows[at])
			}
		}
	}
	if len(byWrite[0]) < minExamples {
		return nil
	}

	out := make([]forecast.WriteShape, len(byWrite))
	var classes [][]string // the values of the first column of each class
	for write := range out {
		shape := forecast.WriteShape{Classes: map[string]int{}, HotRows: hotRows(byWrite[write])}
		for _, column := range slices.Sorted(maps.Keys(byWrite[write][0].values)) {
			var values []string
			for _, row := range byWrite[write] {
				values = append(values, string(row.values[column]))
			}

			distinct := slices.Compact(slices.Sorted(slices.Values(values)))
			if slices.Equal(distinct, []string{"null"}) {
				shape.Null = append(shape.Null, column)
			}
			if len(distinct) < 3 { // such columns are often equal by chance
				continue
			}
			class := slices.IndexFunc(classes, func(other []string) bool { return mostlyEqual(values, other) })
			if class < 0 {
				class = len(classes)
				classes = append(classes, values)
			}
			shape.Classes[column] = class
		}
		out[write] = shape
	}
	return out
}

func mostlyEqual(a, b []string) bool {
	equal := 0
	for i := range a {
		if a[i] == b[i] && a[i] != "null" && a[i] != "" {
			equal++
		}
	}
	return 10*equal >= 9*len(a)
}

// hotRows returns the number of equally likely rows with which two writes would hit the same row as often as in the
// examples, or 0 if that is rare.
func hotRows(examples []writtenRow) int {
	const minCollisions = 10
	collisions := 0
	seen := map[string]int{}
	for _, row := range examples {
		if row.key != "" {
			collisions += seen[row.key]
			seen[row.key]++
		}
	}
	if collisions < minCollisions {
		return 0
	}
	return len(examples) * (len(examples) - 1) / 2 / collisions
}
