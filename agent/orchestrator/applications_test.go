package orchestrator_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"foreshadow/agent/orchestrator/seed"
)

func TestGeneratedPagesAreConsistentAndEndNow(t *testing.T) {
	t.Parallel()
	sql, err := os.ReadFile("testdata/pages.sql")
	if err != nil {
		t.Fatal(err)
	}
	p := newPrimary(t, string(sql))
	report := buildSeed(t, p, "later", seed.Options{From: now, To: now.Add(91 * day), Backdate: 91 * day,
		Targets: map[string]int64{"public.cms_page": 391, "public.revisions": 1100, "public.visits": 3910}})

	for rows, want := range map[string]string{
		"(SELECT DISTINCT url_path FROM cms_page WHERE url_path LIKE '/_/' || slug || '/') s": "391",
		"cms_page JOIN cms_article ON page_ptr_id = id":                                       "391",
		`cms_page p JOIN revisions r ON r.id = revision_id AND object_id = p.id::text
			AND content @> jsonb_build_object('pk', p.id, 'slug', slug)`: "391",
		"visits WHERE created_at > ago(1)":                                                  "10",
		"visits WHERE to_timestamp(seen_ms / 1000) = created_at AND ends_on = '1900-01-01'": "3910",
		"visits WHERE id <= 3000 AND lower(stay) = created_at":                              "2999",
		"visits WHERE stay IS NULL":                                                         "1",
		"cms_page JOIN cms_search ON object_id = id::text AND page_id = id":                 "391",
		"pg_index WHERE NOT indisvalid":                                                     "0",
	} {
		if got := p.Query(t, "later", "SELECT count(*) FROM "+rows)[0][0]; got != want {
			t.Errorf("%s rows in %s, want %s", got, rows, want)
		}
	}
	if got, want := fmt.Sprint(report.RulesFirst()[0]), "dates inside content"; !strings.Contains(got, want) {
		t.Errorf("the report begins with %s, want %q", got, want)
	}
}
