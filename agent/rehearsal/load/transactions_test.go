package load

import (
	"context"
	"slices"
	"testing"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast"
)

func TestReplayedTransactionsHaveThePrimarysShape(t *testing.T) {
	t.Parallel()
	l := newLoaded(t)
	l.Run("next", `SET search_path = shop;
		CREATE TABLE runs (id uuid PRIMARY KEY, state_id bigint, label text, ended timestamptz);
		CREATE TABLE states (id bigserial PRIMARY KEY, run_id uuid REFERENCES runs, at timestamptz, UNIQUE (run_id, at));
		ALTER TABLE runs ADD FOREIGN KEY (state_id) REFERENCES states;
		INSERT INTO runs SELECT gen_random_uuid(), NULL, 'done', now() FROM generate_series(1, 100);
		INSERT INTO runs VALUES (gen_random_uuid(), NULL, 'new', NULL);
		INSERT INTO states (run_id, at) SELECT id, now() FROM runs`)
	p := &Projection{Statements: []workload.Statement{
		{Text: "INSERT INTO runs (id, label, ended) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING", Rate: 40, Rows: 1},
		{Text: "INSERT INTO states (run_id, at) VALUES ($1, $2) RETURNING id", Rate: 40},
		{Text: "UPDATE runs SET state_id = $1 WHERE id = $2", Rate: 40},
		{Text: "UPDATE orders SET total = -total WHERE id = $1", Rate: 40},
		{Text: "UPDATE runs SET ended = ended WHERE id = $1", Rate: 41}}}
	source := rehearsal.Source{SystemID: "1", Written: func(context.Context, time.Time) ([]forecast.Transactions, error) {
		return []forecast.Transactions{{Count: 10,
			Writes: []string{"insert shop.runs", "insert shop.states", "update shop.runs", "update shop.orders"},
			Shapes: []forecast.WriteShape{{Classes: map[string]int{"id": 0}, Null: []string{"ended"}},
				{Classes: map[string]int{"run_id": 0, "id": 1}}, {Classes: map[string]int{"id": 0, "state_id": 1}},
				{Classes: map[string]int{"id": 1}, HotRows: 1}}}}, nil // equal to a key of states by chance
	}}
	if err := p.readTransactions(t.Context(), source, time.Time{}); err != nil {
		t.Fatal(err)
	}

	// The last statement records the age of its transaction.
	p.groups[0].Duration = 30 * time.Millisecond
	l.Run("next", `ALTER TABLE shop.orders ADD lasted interval;
		CREATE FUNCTION shop.stamp() RETURNS trigger LANGUAGE plpgsql AS
		  'BEGIN NEW.lasted = clock_timestamp() - now(); RETURN NEW; END';
		CREATE TRIGGER stamp BEFORE UPDATE ON shop.orders FOR EACH ROW EXECUTE FUNCTION shop.stamp()`)
	o, err := (&Trial{Runner: l.runner(), Lease: l.Lease, Source: source, Projection: p}).Workload(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	o.Duration = 300 * time.Millisecond
	o.Connections = 4
	o.Progress = nil
	if r, err := workload.Run(t.Context(), o); err != nil || r.Errors > 0 {
		t.Fatalf("report = %+v, %v; want no errors", r, err)
	}

	for want, sql := range map[string]string{
		"new states that point back": `SELECT bool_and(r.state_id = s.id AND label = 'new') AND count(r.state_id) = count(*)
			FROM shop.states s JOIN shop.runs r ON r.id = s.run_id WHERE s.id > 101`,
		"one hot row":       "SELECT count(lasted) = 1 FROM shop.orders",
		"long transactions": "SELECT min(lasted) >= '30 ms' FROM shop.orders",
	} {
		if got := l.Run("next", sql); got != "t" {
			t.Errorf("%s: %q, want t", want, got)
		}
	}
}

func TestDurationOfTransactionsIgnoresBatchJobs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		busy      int
		age, rate float64
		low, high time.Duration
	}{
		{80, 0.042, 1, 75 * time.Millisecond, 90 * time.Millisecond},
		{1000, 0.08, 50, 75 * time.Millisecond, 90 * time.Millisecond},
		{5, 300, 10, 0, time.Millisecond},
		{1, 0.5, 0.001, 0, 0},
	} {
		ages := append(slices.Repeat([]forecast.Reading{{Value: c.age}}, c.busy), make([]forecast.Reading, 1000-c.busy)...)
		if got := TransactionDuration(ages, c.rate); got < c.low || got > c.high {
			t.Errorf("duration = %v, want %+v", got, c)
		}
	}
}
