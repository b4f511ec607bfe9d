package verify

import (
	"bytes"
	"strconv"
	"testing"

	"foreshadow/agent/postgres/pgtest"
)

func TestHashMatchesServer(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	rows := pg.Query(t, "postgres", `SELECT n::text, s::text, hashtextextended(left(repeat('Aé~' || E'\x01', 20), n) COLLATE "C", s)::text
		FROM generate_series(0, 60) n, unnest('{0,1,-1,4294967296,-9223372036854775808,1234567890123456789}'::int8[]) s`)
	all := []rune(string(bytes.Repeat([]byte("Aé~\x01"), 20)))
	for _, r := range rows {
		n, _ := strconv.Atoi(r[0])
		seed, _ := strconv.ParseInt(r[1], 10, 64)
		if got := strconv.FormatInt(int64(hashBytes([]byte(string(all[:n])), uint64(seed))), 10); got != r[2] {
			t.Errorf("hash of %d characters with seed %d: %s, want %s", n, seed, got, r[2])
		}
	}
	if len(rows) != 61*6 {
		t.Errorf("%d answers, want %v", len(rows), 61*6)
	}
}

func TestHashOfInvalidUTF8MatchesServer(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", "CREATE DATABASE bytes ENCODING 'SQL_ASCII' LC_COLLATE 'C' LC_CTYPE 'C' TEMPLATE template0")
	h := hasher{encoding: noEncoding}
	for kept, shown := range map[string]string{`caf\303\251`: "café", `caf\351`: `caf\351`, `a\\b`: `a\b`, "plain": "plain"} {
		got := pg.Query(t, "bytes", "SELECT ("+hashSQL("v", "5", noEncoding)+")::text FROM (SELECT E'"+kept+"'::text AS v) t")[0][0]
		if want := strconv.FormatInt(int64(h.value([]byte(shown), 5)), 10); got != want {
			t.Errorf("%s: the primary has the hash %s, the shadow %s", shown, got, want)
		}
	}
}
