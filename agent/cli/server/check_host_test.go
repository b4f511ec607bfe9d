package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/cluster/kernel"
)

func TestCheckNamesThePackagesThatTheHostLacks(t *testing.T) {
	t.Parallel()
	host, err := postgres.FindInstallation("", 0)
	if err != nil {
		t.Fatal(err)
	}

	var out strings.Builder
	primary := catalog.Software{Major: host.Major, Minor: host.Minor, Extensions: []string{"hstore"}, Locales: []string{"C"}}
	primary.TimeZones = []string{"Europe/Berlin", "<-05>+05"}
	compareSoftware(t.Context(), primary, host, &out)
	if out.Len() > 0 {
		t.Errorf("output for equal software = %q, want none", &out)
	}

	primary.Minor, primary.Extensions, primary.Locales = 99, []string{"no_such"}, []string{"xx_XX.utf8"}
	primary.TimeZones = []string{"No/Where"}
	compareSoftware(t.Context(), primary, host, &out)
	for _, want := range []string{".99 of the package", fmt.Sprintf("postgresql-%d-no-such", host.Major), "package locales",
		`time zone "No/Where"`} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("output = %q, want it to contain %q", &out, want)
		}
	}
}

func TestCheckWarnsOfUntestedSoftware(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	warnOfUntested(catalog.Software{Major: 18, Extensions: []string{"hstore"}}, &out)
	if out.Len() > 0 {
		t.Errorf("output for tested software = %q, want none", &out)
	}

	warnOfUntested(catalog.Software{Major: 19, Extensions: []string{"citus", "timescaledb"}}, &out)
	for _, want := range []string{"the primary has 19", "with Citus", "with TimescaleDB"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("output = %q, want it to contain %q", &out, want)
		}
	}
}

func TestCopyCostProbesTheNearestDirectoryAndLeavesNoFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	got, want := copyCost(filepath.Join(dir, "not", "yet"), 20<<30), "A copy of 20 GB takes"
	if kernel.Reflinks(dir) {
		want = "ok: "
	}
	if left, _ := os.ReadDir(dir); !strings.Contains(got, want) || !strings.Contains(got, dir+" ") || len(left) > 0 {
		t.Errorf("cost = %q, files left = %v; want %q about %s, and no files", got, left, want, dir)
	}
}
