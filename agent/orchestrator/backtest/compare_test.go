package backtest

import (
	"testing"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

func TestVerdict(t *testing.T) {
	snapshot := func(orders, sessions float64, statements ...Statement) *Snapshot {
		return &Snapshot{Rows: map[string]int64{"orders": int64(orders), "sessions": int64(sessions), "countries": 7},
			figures:    []figure{{Rows, "orders", "", orders}, {Rows, "sessions", "", sessions}, {Rows, "countries", "", 7}},
			Statements: statements}
	}
	found := func(rows float64, plan string) Statement {
		return Statement{Rows: rows, Buffers: 10, Plan: plan}
	}
	const copied = " a plain copy of that time (in parentheses), with errors in "
	const noLoad = "; no statements were compared, because no load has been measured."
	for _, c := range []struct {
		today, predicted, plain *Snapshot
		want                    string
	}{
		{snapshot(110, 50), snapshot(100, 0), snapshot(55, 0),
			"the instance was closer to today than" + copied + "row counts 10.0 % (100.0 %)" + noLoad},
		{snapshot(100, 0), snapshot(150, 0), snapshot(100, 0),
			"the instance was farther from today than" + copied + "row counts 50.0 % (0.0 %)" + noLoad},
		{snapshot(100, 50), snapshot(100, 0), snapshot(100, 0),
			"the accuracy is unknown, because nothing that can be compared has changed since the cut."},
		{snapshot(110, 0, found(4, "a"), found(0, "a"), found(1, "a")),
			snapshot(100, 0, found(8, "b"), found(0, "a"), Statement{Failure: "it fails"}),
			snapshot(55, 0, found(5, "a"), found(0, "a"), found(1, "a")),
			"the instance was partly closer to today and partly farther from it than" + copied +
				"row counts 10.0 % (100.0 %), statements' rows 100.0 % (25.0 %), their buffers 0.0 % (0.0 %); " +
				"0 (1) of 1 statements had today's plan, and 2 more could not be compared."},
	} {
		lines := Compare(c.today, c.predicted, c.plain)
		if got := Verdict("Then", lines); got != "Then, "+c.want {
			t.Errorf("got  %s\nwant Then, %s", got, c.want)
		}
	}
}

func TestBusiest(t *testing.T) {
	var load []forecast.QueryLoad
	for i, text := range []string{"SELECT * FROM orders WHERE note = 'secret'", "DELETE FROM carts WHERE id = $1", "COMMIT",
		"INSERT INTO orders VALUES ($1)", "SELECT * FROM pg_class", "SELECT $1", series.OwnStatement} {
		load = append(load, forecast.QueryLoad{Fingerprint: text, Query: text, CallsPerSec: forecast.Quantiles{P50: 1},
			MsPerSec: forecast.Quantiles{P50: float64(i)}})
	}
	got := Busiest(load)
	if len(got) != 2 || got[0].Query != "DELETE FROM carts WHERE id = $1" || got[1].Query != "SELECT * FROM orders WHERE note = $1" {
		t.Errorf("got %+v", got)
	}
}
