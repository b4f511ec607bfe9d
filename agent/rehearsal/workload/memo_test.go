package workload

import (
	"testing"

	"foreshadow/sql/statement"
)

func TestOnlyAClockInAConditionPreventsRemembering(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]bool{
		"UPDATE t SET changed_at = CURRENT_TIMESTAMP WHERE id = $1":   false,
		"INSERT INTO t (created_at) VALUES (now())":                   false,
		"UPDATE t SET state = $1 WHERE due_at < now()":                true,
		"INSERT INTO t SELECT id FROM u JOIN v ON v.due_at < now()":   true,
		"SELECT count(*) FILTER (WHERE due_at < current_date) FROM t": true,
	} {
		s, err := statement.Parse(sql)
		if got := selectsByClock(s); err != nil || got != want {
			t.Errorf("%s: selects by the clock = %t, %v, want %t", sql, got, err, want)
		}
	}
}
