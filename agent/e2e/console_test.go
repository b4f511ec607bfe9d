package e2e

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
)

var consoleIn = regexp.MustCompile(`(?m)^console  (http://\S+/)$`)

// signIn signs in to the console. It returns the first page, and a function that gets a page or posts a form.
func signIn(t *testing.T, d *dev, login string) (first string, ask func(path string, form url.Values) string) {
	t.Helper()
	found := consoleIn.FindStringSubmatch(d.text())
	if found == nil {
		t.Fatalf("no address of a console in:\n%s", d.text())
	}

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar}
	ask = func(path string, form url.Values) string {
		t.Helper()
		r, err := browser.Get(found[1] + path)
		if form != nil {
			r, err = browser.PostForm(found[1]+path, form)
		}
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	return ask("sign-in", url.Values{"user": {login}, "password": {d.password(t, login)}}), ask
}

// browse reads the console's pages as a login that may read the tables, and as an approver who may not.
func browse(t *testing.T, d *dev) {
	checkTablesPageOmitsPartitions(t, d)
	for _, login := range []string{"analyst", "alice"} {
		in, ask := signIn(t, d, login)
		if !strings.Contains(in, "Limits by days left") || !strings.Contains(in, "public.events.id") ||
			strings.Contains(in, "A query failed") {
			t.Errorf("%s signs in and sees\n%s", login, in)
		}
		for path, want := range map[string]string{
			"db/shop/tables?find=ORDERS": "public.orders", "db/shop/series": "Statements by execution time",
			"db/shop/series?find=cpu": "host.cpu", "db/shop/": "Findings",
			"db/shop/chart?series=volume.rows:public.orders": "Expected changes",
			"db/shop/requests": "Requests", "db/shop/instances": "Predictive instances", "db/shop/audit": "Audit log",
			"db/shop/fleet": "Days left",
		} {
			if page := ask(path, nil); !strings.Contains(page, want) || strings.Contains(page, `class="failure"`) {
				t.Errorf("%s: %s lacks %q or has a failure:\n%s", login, path, want, page)
			}
		}

		if page := ask("db/shop/chart?series=key.last:public.events.id", nil); !strings.Contains(page, "The limit of") {
			t.Errorf("%s asks for a key and sees\n%s", login, page)
		}
		const want = "Held"
		if page := ask("db/shop/risk", url.Values{"ddl": {"ALTER TABLE orders ADD COLUMN it text DEFAULT 'it''s'"}}); !strings.Contains(page, want) {
			t.Errorf("%s asks for a risk, and %q is not in\n%s", login, want, page)
		}
	}
}

// checkTestPages must follow checkReleases, whose first test adds the column note under a load that reads total.
func checkTestPages(t *testing.T, d *dev) {
	t.Helper()
	for login, isApprover := range map[string]bool{"alice": true, "analyst": false} {
		_, ask := signIn(t, d, login)
		page := ask("db/shop/tests/1", nil)
		if !strings.Contains(page, "holds ACCESS EXCLUSIVE on public.orders") || !strings.Contains(page, "No plan is available") {
			t.Errorf("page of %s = %s, want a timeline and no plans", login, page)
		}
		for _, text := range []string{"ADD note text", "SELECT total FROM", "no lock blocks the load"} {
			if got := strings.Contains(page, text); got != isApprover {
				t.Errorf("page of %s has %q = %t, want %t", login, text, got, isApprover)
			}
		}
	}
}

func checkTablesPageOmitsPartitions(t *testing.T, d *dev) {
	t.Helper()
	const table = `CREATE TABLE visits (id int PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE visits_rest PARTITION OF visits DEFAULT; INSERT INTO visits VALUES (1); GRANT SELECT ON visits TO analyst`
	if _, err := d.onPrimary(t).Exec(t.Context(), table); err != nil {
		t.Fatal(err)
	}

	_, ask := signIn(t, d, "analyst")
	eventually(t, "the console lists the partitioned table without its partition", func() bool {
		page := ask("db/shop/tables?find=visits", nil)
		return strings.Contains(page, ">public.visits<") && !strings.Contains(page, "visits_rest")
	})
}
