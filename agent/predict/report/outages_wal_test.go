package report

import (
	"strings"
	"testing"
	"time"
)

// nextSegment uses up one WAL segment of 16 MB.
const nextSegment = "SELECT pg_logical_emit_message(true, '', ''); SELECT pg_switch_wal(); CHECKPOINT;"

// writeWAL writes two segments a second, and reports whether that failed or cost a slot.
func (d *database) writeWAL(t *testing.T, segments int) bool {
	conn := d.Conn(t, d.name)
	return steadily(t, segments, 500*time.Millisecond, func() error {
		_, err := conn.Exec(t.Context(), nextSegment+
			"DO 'BEGIN ASSERT NOT EXISTS (SELECT FROM pg_replication_slots WHERE wal_status = ''lost''); END'")
		return err
	})
}

func setArchiver(command string) string {
	return "ALTER SYSTEM SET archive_command = '" + command + "'; SELECT pg_reload_conf();"
}

// startClient runs a program of PostgreSQL until the end of the test.
func (d *database) startClient(t *testing.T, program string, args ...string) {
	cmd := d.Command(t.Context(), program, append(args, "-d", d.Server.DSN("postgres", d.name))...)
	if _, err := cmd.StdoutPipe(); err != nil { // the test never reads it, so a client with much output stalls
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
}

func walOutages() []outage {
	small := func(more ...string) []string { return append(more, "max_wal_size=32MB", "min_wal_size=32MB") }
	keepWriting := func(t *testing.T, d *database) bool { return d.writeWAL(t, 16) }
	const createSlot = "SELECT pg_create_physical_replication_slot('standby', true);"
	drainArchive := func(t *testing.T, d *database) {
		d.psql(t, setArchiver("true")+nextSegment)
		d.await(t, "SELECT count(*) = 0 FROM pg_ls_archive_statusdir() WHERE name ~ 'ready'")
	}

	return []outage{{
		name: "archive command fails", settings: small("archive_mode=on", "restart_after_crash=off"), diskMB: 420,
		healthy: func(t *testing.T, d *database) { // a failure in the past
			d.psql(t, setArchiver("false")+nextSegment)
			d.await(t, "SELECT failed_count > 0 FROM pg_stat_archiver")
			drainArchive(t, d)
		},
		broken: func(t *testing.T, d *database) {
			d.psql(t, setArchiver("false"))
			d.writeWAL(t, 12)
		},
		want: "critical wal_archive .* fails", repair: drainArchive, fails: keepWriting, dated: true,
	}, {
		name: "archive command is empty", cheap: true, settings: small("archive_mode=on"),
		healthy: drainArchive, broken: run(setArchiver("") + strings.Repeat(nextSegment, 5)),
		want: "wal_archive .* is not set", repair: drainArchive,
	}, {
		name: "slot approaches its limit", settings: small("max_slot_wal_keep_size=384MB"),
		healthy: run(createSlot + nextSegment), broken: func(t *testing.T, d *database) { d.writeWAL(t, 12) },
		want: "critical inactive_slot standby .* invalidated", fails: keepWriting, dated: true,
	}, {
		name: "slot is lost", settings: small("max_slot_wal_keep_size=32MB"),
		healthy: run(createSlot), broken: run(strings.Repeat(nextSegment, 5)), want: "warning lost_slot standby",
	}, {
		name: "consumer stands still", settings: small("wal_sender_timeout=0"),
		healthy: func(t *testing.T, d *database) {
			d.psql(t, "CREATE PUBLICATION p; SELECT pg_create_logical_replication_slot('feed', 'pgoutput')")
			d.startClient(t, "pg_recvlogical", "-S", "feed", "--start", "-n", "-f", "-", "-o", "proto_version=1",
				"-o", "publication_names=p", "-o", "messages=true")
			d.await(t, "SELECT active FROM pg_replication_slots")
		},
		broken: run("SELECT pg_logical_emit_message(true, '', repeat('x', 100000));" + strings.Repeat(nextSegment, 6)),
		want:   "stalled_slot feed", again: "the consumer was not disconnected",
	}, {
		name: "wal_keep_size exceeds the disk", settings: small("restart_after_crash=off"), diskMB: 240,
		healthy: run("ALTER SYSTEM SET wal_keep_size = '64MB'; SELECT pg_reload_conf()"),
		broken:  run("ALTER SYSTEM SET wal_keep_size = '1GB'; SELECT pg_reload_conf()"),
		want:    "warning setting wal_keep_size", fails: keepWriting,
	}}
}
