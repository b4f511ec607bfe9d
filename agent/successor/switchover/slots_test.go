package switchover

import (
	"fmt"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/history"
)

// padWAL writes small records until the WAL ends at an offset within a page. A page holds 8168 bytes after its header,
// and a record has 56 bytes besides its text.
const padWAL = `DO $$
	DECLARE missing int;
	BEGIN
		FOR i IN 1..1000 LOOP
			missing := (8168 + %d - (pg_current_wal_insert_lsn() - '0/0') %% 8192) %% 8168;
			EXIT WHEN missing = 0;
			PERFORM pg_logical_emit_message(false, 'space',
				repeat('x', CASE WHEN missing BETWEEN 56 AND 200 THEN missing - 56 ELSE 0 END));
		END LOOP;
		ASSERT missing = 0;
	END $$`

func TestLastCommitIsFoundAtPageAndSegmentBoundaries(t *testing.T) {
	t.Parallel()
	const (
		insertLSN = "SELECT pg_current_wal_insert_lsn()::text"
		pageStart = "SELECT (lsn - (lsn - '0/0') % 8192)::text FROM pg_current_wal_insert_lsn() lsn"
	)
	cases := map[string]struct{ prepare, mark string }{
		"at the start of a page":    {fmt.Sprintf(padWAL, 24), pageStart},
		"at the start of a segment": {"SELECT pg_switch_wal()", pageStart},
		"inside a record":           {"SELECT pg_logical_emit_message(false, 'long', repeat('x', 20000))", pageStart},
		"near the end of a page":    {fmt.Sprintf(padWAL, 8192-48), insertLSN},
	}
	for name, c := range cases {
		for _, commits := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, commits=%t", name, commits), func(t *testing.T) {
				t.Parallel()
				server := pgtest.StartDetached(t, 5432, "autovacuum=off", "wal_keep_size=64MB")
				server.QueryOnly(t).Exec(t, "postgres", c.prepare)
				mark := queryLSN(t, server, c.mark)
				earliest, latest := mark-1, mark-1
				if commits {
					earliest = queryLSN(t, server, insertLSN+" FROM pg_current_xact_id()")
					latest = queryLSN(t, server, insertLSN) - 1
				}
				end := stopCleanly(t, server)

				old := oldPrimary{Control: server.Control, j: &journal{oldSide: oldSide{Mark: mark}}}
				got, err := old.lastCommit(t.Context(), end)
				if err != nil || got < earliest || got > latest {
					t.Errorf("last commit: %s, %v; want between %s and %s", got, err, earliest, latest)
				}

				end.Checkpoint += 1000
				if got, err := old.lastCommit(t.Context(), end); err == nil {
					t.Errorf("last commit: %s; want an error, because the WAL ends before the checkpoint", got)
				}
			})
		}
	}
}

func queryLSN(t *testing.T, server *pgtest.Detached, sql string) history.LSN {
	t.Helper()
	lsn, err := history.ParseLSN(server.Value(t, "postgres", sql))
	if err != nil {
		t.Fatal(err)
	}
	return lsn
}

func stopCleanly(t *testing.T, server *pgtest.Detached) postgres.ControlFile {
	t.Helper()
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	end, err := server.ControlFile(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return end
}
