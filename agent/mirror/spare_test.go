package mirror_test

import (
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"
)

// TestSpare holds that a session gets a backend that was started ahead only if that is as a new one would be.
func TestSpare(t *testing.T) {
	t.Parallel()
	f := start(t, shop)
	watching := f.session(t, "postgres")
	ahead := func() (pids []string) { // those of the clerk's backends that nobody has used
		t.Helper()
		for end := time.Now().Add(time.Minute); len(pids) == 0; <-time.After(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("no backend was started ahead")
			}
			for _, row := range must(t, watching, "SELECT pid FROM pg_stat_activity WHERE usename = 'clerk' AND query = ''") {
				pids = append(pids, row[0])
			}
		}
		return pids
	}
	pid := func() string { return must(t, f.session(t, "clerk"), "SELECT pg_backend_pid()")[0][0] }

	pid()
	if spares := ahead(); !slices.Contains(spares, pid()) {
		t.Errorf("the next session has none of the backends %v", spares)
	}

	ended := ahead()[0]
	if n, err := strconv.Atoi(ended); err != nil || syscall.Kill(n, syscall.SIGTERM) != nil {
		t.Fatal(err)
	}
	for len(must(t, watching, "SELECT FROM pg_stat_activity WHERE pid = "+ended)) > 0 {
		<-time.After(10 * time.Millisecond)
	}
	pid()

	ahead()
	f.primary.Exec(t, "shop", "ALTER ROLE clerk SET search_path = elsewhere")
	stored := "SELECT FROM pg_db_role_setting s JOIN pg_roles r ON r.oid = s.setrole WHERE rolname = 'clerk'"
	for len(must(t, watching, stored)) == 0 {
		<-time.After(10 * time.Millisecond)
	}
	<-time.After(100 * time.Millisecond) // the change is noted after it was stored
	if path := must(t, f.session(t, "clerk"), "SHOW search_path")[0][0]; path != "elsewhere" {
		t.Errorf("a session after the change has the search path %s, want elsewhere", path)
	}
}
