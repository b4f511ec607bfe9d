package agent

import (
	"strings"
	"testing"

	"foreshadow/agent/config"
)

// TestDatabaseNames holds that each database has a folder and a slot of its own, whatever its name, and that the one of the connection string has those that it always had.
func TestDatabaseNames(t *testing.T) {
	t.Parallel()
	s := &config.Settings{Source: config.Source{DSN: "dbname=shop", Slot: "foreshadow"}, Server: config.Server{DataDir: "/data"}}
	if databaseDir(s, "shop") != "/data" || SlotName(s, "shop") != "foreshadow" {
		t.Errorf("the first has %s and %s", databaseDir(s, "shop"), SlotName(s, "shop"))
	}
	seen := map[string]string{}
	for _, name := range []string{"billing", "Billing", "a-b", "a_b", "..", ".", "a/b", strings.Repeat("x", 63), strings.Repeat("x", 62) + "y", "größe"} {
		dir, slot := databaseDir(s, name), SlotName(s, name)
		if got := databaseOf(dir); got != name || strings.Count(dir, "/") != 3 {
			t.Errorf("the folder %s of %q stands for %q", dir, name, got)
		}
		if len(slot) > 63 || notInSlots.MatchString(slot) {
			t.Errorf("%q is no name for a slot", slot)
		}
		for _, v := range []string{dir, slot} {
			if seen[v] != "" {
				t.Errorf("%q and %q both have %s", name, seen[v], v)
			}
			seen[v] = name
		}
	}
}
