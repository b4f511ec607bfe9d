package report

import (
	"strings"
	"testing"
)

func TestMarkdownShowsAnAddressAsCode(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if err := (&Report{Database: "www.a.invalid"}).Write(&out, "markdown"); err != nil {
		t.Fatal(err)
	}
	if want := "database `www.a.invalid`\n"; !strings.Contains(out.String(), want) {
		t.Errorf("report = %q, want it to contain %q", &out, want)
	}
}
