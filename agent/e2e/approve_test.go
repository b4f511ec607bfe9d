package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestApproveNamesATableThatDidNotGrow(t *testing.T) {
	t.Parallel()
	setup := filepath.Join(t.TempDir(), "setup.sql")
	write(t, setup, "CREATE TABLE codes AS SELECT generate_series(1, 2000) AS id; ALTER TABLE codes ADD PRIMARY KEY (id)")
	d := startDev(t, "", "--init", setup)
	defer d.stop(t)

	request := d.propose(t, "alice", "CREATE PREDICTIVE INSTANCE later AT HORIZON '90 days'")
	d.approve(t, "alice", request)

	const warning = "no growth was forecast for public.codes"
	client := clientBuild{command: []string{"foreshadow"}, env: append(os.Environ(), "PGPASSFILE="+filepath.Join(d.dir, "pgpass"))}
	client.expect(t, 0, warning, "approve", "--host=127.0.0.1", "-p", d.port, "-d", "shop", "-U", "bob", request)
	if got := d.value(t, "alice", "shop", "SELECT message FROM foreshadow.instances"); !strings.Contains(got, warning) {
		t.Errorf("message = %q, want %q", got, warning)
	}
}
