//go:build outages

package report

import (
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/predict/findings"
)

// TestOutages runs each mechanism once with its fix applied, and once with the warning ignored.
func TestOutages(t *testing.T) {
	t.Parallel()
	for _, o := range allOutages() {
		t.Run(o.name+"/fixed", o.runFixed)
		if o.fails != nil {
			t.Run(o.name+"/ignored", o.runIgnored)
		}
	}
}

func (o outage) runIgnored(t *testing.T) {
	d, r, found := o.provoke(t)
	resumed := time.Now()
	if !o.fails(t, d) {
		t.Fatal("the predicted failure did not happen")
	}
	if !o.dated {
		return
	}

	got, want := found.Median.Sub(r.At).Seconds(), time.Since(resumed).Seconds()
	t.Logf("predicted in %.1f s, failed after %.1f s", got, want)
	if got < want/2 || got > 2*want {
		t.Error("want the prediction within a factor of 2")
	}
}

// TestOutagesOfReplay checks that a delayed standby gives no warning, and that a paused one does.
func TestOutagesOfReplay(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, pgtest.FreePort(t), "max_wal_size=32MB", "min_wal_size=32MB")
	standby := primary.Follow(t, pgtest.FreePort(t), "standby", "recovery_min_apply_delay=1h")
	d := &database{primary.QueryOnly(t), testOptions(primary.DSN("postgres")), "postgres"}
	for range 7 {
		d.Exec(t, d.name, nextSegment)
	}
	d.await(t, "SELECT count(*) = 1 FROM pg_stat_replication WHERE flush_lsn - replay_lsn > 80e6")

	if r := d.read(t); len(kinds(r)) != 1 || r.Findings[0].Severity != findings.Info {
		t.Errorf("seen from the primary: got %v, want only information about the lag", r.Findings)
	}
	d.ReplicaDSNs = []string{standby.DSN("postgres")}
	d.expect(t)

	standby.Value(t, d.name, "SELECT pg_wal_replay_pause()::text")
	standby.QueryOnly(t).Exec(t, d.name, fixOf(t, d.expect(t, "standby_lag replica 1"), "replica 1"))
	d.expect(t)
}

// TestOutagesOfStandby follows a standby that holds an old snapshot, and is then cut off until its slot is lost.
func TestOutagesOfStandby(t *testing.T) {
	t.Parallel()
	primary := pgtest.StartDetached(t, pgtest.FreePort(t), "max_wal_size=32MB", "min_wal_size=32MB",
		"max_slot_wal_keep_size=64MB", "autovacuum_naptime=1h")
	follower := primary.Follow(t, pgtest.FreePort(t), "standby", "hot_standby_feedback=on", "wal_receiver_status_interval=1")
	d := &database{primary.QueryOnly(t), testOptions(primary.DSN("postgres")), "postgres"}
	standby := &database{Server: follower.QueryOnly(t), name: d.name}
	d.ReplicaDSNs = []string{follower.DSN(d.name)}

	standby.session(t, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
	d.await(t, "SELECT xmin IS NOT NULL FROM pg_replication_slots")
	d.expect(t)

	for sql := range strings.SplitSeq(queue+churn, ";") {
		d.Exec(t, d.name, sql)
	}
	d.await(t, "SELECT vacuum_count > 0 FROM pg_stat_user_tables") // PostgreSQL 14 publishes statistics with a delay
	d.expect(t, "old_snapshot standby")

	standby.Exec(t, d.name, "ALTER SYSTEM SET primary_conninfo = ''")
	standby.Exec(t, d.name, "SELECT pg_reload_conf()")
	d.await(t, "SELECT NOT active FROM pg_replication_slots")
	d.Exec(t, d.name, strings.Repeat(nextSegment, 7))
	d.expect(t, "lost_slot standby", "standby_lag replica 1")
}
