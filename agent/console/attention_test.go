package console

import (
	"strings"
	"testing"
	"time"

	"foreshadow/sql/sqlerr"
)

func TestOverviewSaysNothingNeedsAttentionOnlyIfAllWasExamined(t *testing.T) {
	t.Parallel()
	const well = "Nothing needs attention"
	tests, now := "kind|verdict|started_at\n", time.Now().UTC().Format("2006-01-02 15:04:05Z07")
	for _, c := range []struct{ query, answer, want string }{
		{"findings", "severity", well},
		{"findings", "severity|finding\ninfo|Unused.", well},
		{"findings", "severity|finding\nwarning|Key runs out.", "Key runs out."},
		{"findings", "severity|critical|warnings" + strings.Repeat("\nwarning|0|7", 7), "Further findings: 2."},
		{"resources", "limit_kind|object|current_value|max_value|unit\ncpu|host|0.9999|1|share", "CPU (host): 99.99 % in use"},
		{"resources", "limit_kind", "Disk of the primary: no measurements"},
		{"capture", "state\nretrying", "No changes arrive"},
		{"capture", "state\ncopying", "not streaming"},
		{"capture", "state|message\nstreaming|orders differs", "orders differs"},
		{"gaps", "reason\nthe slot is gone", "the slot is gone"},
		{"waiting", "request_id\n17", "Request 17"},
		{"rehearsals", tests + "release|unknown|" + now + "\nrelease|fail|" + now, "(release) failed"},
		{"rehearsals", tests + "release|pass|" + now + "\nrelease|fail|" + now, well},
		{"rehearsals", tests + "release|fail|2020-01-01 00:00:00+00", well},
		{"limits", "object", "No limits have been forecast"},
		{"limits", "unjudged\n3", "too little history for a date: 3"},
		{"sampled_statements", "series", "Slow statements"},
		{"waiting", "ERROR", "A query failed"},
		{"", "NOTICE", "some checks failed"},
	} {
		f, b := start(t)
		f.setAnswer("capture", "state\nstreaming")
		for _, query := range []string{"findings", "gaps", "waiting"} {
			f.answers[query] = f.answers[query][:1]
		}
		switch c.answer {
		case "ERROR":
			delete(f.answers, c.query)
		case "NOTICE":
			f.notices = []*sqlerr.Error{sqlerr.Notice("some checks failed")}
		default:
			f.setAnswer(c.query, c.answer)
		}

		b.signIn("secret")
		top, _, _ := strings.Cut(text(t, b.ask("/db/shop/", nil)), `id="findings"`)
		if !strings.Contains(top, c.want) || strings.Contains(top, well) != (c.want == well) {
			t.Errorf("with %s = %q, want only the verdict %q, got:\n%s", c.query, c.answer, c.want, top)
		}
	}
}
