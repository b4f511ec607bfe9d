package seed_test

import (
	"fmt"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/builder/seed/seedtest"
	"foreshadow/agent/orchestrator/difference"
	"foreshadow/forecast"
)

// The partitions of all tables end on 2026-12-06. logs has those of three weeks, and the others those of 40.
const partitionedSQL = `CREATE ROLE app;
CREATE TABLE orders (id int, at timestamptz, note text CHECK (note <> ''), PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE INDEX ON orders (note);
CREATE TABLE orders_default PARTITION OF orders DEFAULT;
CREATE TABLE logs (id int, at timestamptz, PRIMARY KEY (id, at)) PARTITION BY RANGE (at);
CREATE TABLE manual (id int, at timestamptz) PARTITION BY RANGE (at);
DO $$ DECLARE p record; BEGIN
  FOR p IN SELECT name, week, timestamptz '2026-11-22Z' + week * interval '168 hours' AS starts
    FROM (VALUES ('orders', -40), ('logs', -3), ('manual', -40)) t(name, first), generate_series(first, 1) week LOOP
    EXECUTE format('CREATE TABLE %I PARTITION OF %I FOR VALUES FROM (%L) TO (%L)', p.name || '_' || p.week, p.name, p.starts,
      p.starts + interval '168 hours');
  END LOOP;
END $$;
CREATE INDEX ON orders_1 (id DESC);
ALTER TABLE orders_1 OWNER TO app, ADD CHECK (at < '2026-12-06Z');
INSERT INTO orders VALUES (0, '2027-01-10Z', 'booked far ahead');
INSERT INTO orders SELECT n, timestamptz '2026-11-22Z' - (1000 - n) * interval '6 hours', 'x' FROM generate_series(1, 1000) n;
INSERT INTO manual SELECT id, at FROM orders WHERE id > 0;
INSERT INTO logs SELECT n, timestamptz '2026-11-22Z' - (500 - n) * interval '1 hour' FROM generate_series(1, 500) n;
CREATE TABLE refunds (order_id int, at timestamptz, FOREIGN KEY (order_id, at) REFERENCES orders)`

func TestMaintainedPartitionsFollowTheHorizon(t *testing.T) {
	t.Parallel()
	const week = 7 * 24 * time.Hour
	now := time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)
	maintain := func(table string, retention time.Duration) seed.Maintenance {
		m := seed.Maintenance{Table: "public." + table, Last: "public." + table + "_1", Retention: retention}
		bound := func(weeks int) string { return now.AddDate(0, 0, 7*weeks).Format("'2006-01-02Z'") }
		for n := 2; n < 15; n++ {
			m.Next = append(m.Next, forecast.NextPartition{Name: fmt.Sprintf("public.%s_%d", table, n), From: bound(n), To: bound(n + 1)})
		}
		return m
	}

	source := seedtest.NewSource(t, partitionedSQL)
	report := source.Build(t.Context(), t, "later", seed.Options{
		Maintained: []seed.Maintenance{maintain("orders", 0), maintain("logs", 3*week)},
		Projection: dataset.Projection{From: now, To: now.Add(13 * week),
			Targets: map[string]int64{"public.orders": 1365, "public.logs": 2684, "public.manual": 1364}},
	})

	source.Expect(t, "later", map[string]string{
		"new rows are in new partitions": "SELECT count(*) = 1365 AND count(*) FILTER (WHERE tableoid = 'orders_12'::regclass) > 20 FROM orders",
		"the default partition is empty": "SELECT count(*) = 0 FROM orders_default",
		"the model's indexes and owner": `SELECT count(*) = 3 AND bool_and(relowner = 'app'::regrole) FROM pg_index
			JOIN pg_class c ON c.oid = indrelid WHERE relname = 'orders_14'`,
		"all indexes are valid":       "SELECT bool_and(indisvalid) FROM pg_index",
		"the foreign key exists":      "SELECT bool_and(convalidated) FROM pg_constraint WHERE conrelid = 'refunds'::regclass",
		"expired partitions are gone": "SELECT count(*) = 5 AND bool_and(relid::text >= 'logs_10') FROM pg_partition_tree('logs') WHERE isleaf",
		"retention keeps the size":    "SELECT count(*) = 500 AND min(at) > '2027-01-31' FROM logs",
		"other tables end as before":  "SELECT count(*) = 1364 AND max(at) < '2026-12-06Z' FROM manual",
	})
	got := report.Differences.Filter(func(d difference.Difference) bool { return d.Kind != difference.Generated })
	if len(got) != 1 || got[0].Kind != difference.PartitionsEnd || got[0].Table != "public.manual" {
		t.Errorf("differences = %v, want only that the partitions of manual end", got)
	}
}
