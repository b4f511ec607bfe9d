//go:build upgrades

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres"
)

func TestClientWorksWithEarlierReleases(t *testing.T) {
	t.Parallel()
	for _, release := range recentReleases {
		t.Run(release, func(t *testing.T) { checkClientWithRelease(t, release) })
	}
}

func checkClientWithRelease(t *testing.T, release string) {
	c := clientBuild{command: []string{buildClient(t)}, dir: t.TempDir()}
	d := startDevOf(t, filepath.Join(*releases, release), "", "--init", "testdata/ci.setup.sql")
	checkClientCommands(t, c, d)

	bin, err := postgres.FindBinDir()
	if err != nil {
		t.Fatal(err)
	}
	c.env = ciLogin(d)
	tool := []string{"--", filepath.Join(bin, "psql"), "-Xc", "ALTER TABLE orders ADD note text"}
	test := []string{"test", "--instance=weekly", "--html-file=test.html"}
	c.expect(t, 0, "pass: ", slices.Concat(test, strings.Split(ciLoadLines, "\n"), tool)...)
	page := readOptional(t, filepath.Join(c.dir, "test.html"))
	lacksTimeline := release == "d4dfea7a" || release == "e65bba90"
	if strings.Contains(page, "No timeline was recorded") != lacksTimeline {
		t.Errorf("page = %s, want a remark on a missing timeline only before 0.4.0", page)
	}
}
