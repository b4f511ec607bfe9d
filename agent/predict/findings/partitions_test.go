package findings

import (
	"fmt"
	"testing"
	"time"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
)

func TestPartitionOutlookRecognizesAJobAndItsRetention(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	run := func(format string, args ...any) { server.Exec(t, "postgres", fmt.Sprintf(format, args...)) }
	addPartition := func(table string, day int) {
		run("CREATE TABLE %s_%d PARTITION OF %[1]s FOR VALUES FROM (current_date + %[2]d - 10) TO (current_date + %[2]d - 9)", table, day)
	}
	for _, table := range []string{"kept", "pruned", "manual"} {
		run("CREATE TABLE %s (day date) PARTITION BY RANGE (day)", table)
	}
	for day := range 12 {
		addPartition("manual", day)
	}
	for day := range 12 { // one run of the job, with the application's transactions after it
		addPartition("kept", day)
		addPartition("pruned", day)
		run("DO $$ BEGIN FOR i IN 1..200 LOOP PERFORM pg_current_xact_id(); ROLLBACK; END LOOP; END $$")
	}
	run("DROP TABLE pruned_0, pruned_1, pruned_2, pruned_3, pruned_4")

	db, err := Connect(t.Context(), server.DSN(postgres.Superuser, "postgres"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for table, want := range map[string]struct {
		isScheduled bool
		retention   time.Duration
	}{"kept": {true, 0}, "pruned": {true, 5 * day}, "manual": {false, 0}} {
		got, err := PartitionOutlook(t.Context(), db, "public."+table+".day", 300*day)
		if err != nil {
			t.Fatal(err)
		}
		if got.Scheduled != want.isScheduled || (got.Retention-want.retention).Abs() > 2*day || len(got.Next) != 300 {
			t.Errorf("%s: scheduled = %t, retention = %s, %d next partitions; want %+v and 300", table, got.Scheduled,
				got.Retention, len(got.Next), want)
		}
	}
}
