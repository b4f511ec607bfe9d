package pgwire

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestSlowStatementIsLoggedWithTraceButWithoutText(t *testing.T) {
	t.Parallel()
	const comment = " /*action='x',traceparent='00-7c1f0e5a9b3d4862a1e0c4f7d29b6e35-4be01c92a7d3f658-01'*/"
	for _, c := range []struct {
		sql, want string
		took      time.Duration
	}{
		{"SELECT 'secret'" + comment, "sqlstate=57014 trace_id=7c1f0e5a9b3d4862a1e0c4f7d29b6e35 span_id=4be01c92a7d3f658\n", time.Minute},
		{"SELECT 'secret' /*traceparent='00-none'*/", "sqlstate=57014\n", time.Minute},
		{"SELECT 'secret'" + comment, "", 0},
	} {
		var log strings.Builder
		told := ""
		one := client{log: slog.New(slog.NewTextHandler(&log, nil)), began: time.Now().Add(-c.took), trace: traceOf(c.sql),
			options: &Options{Slow: time.Second, Ran: func(_ time.Duration, code string) { told = code }}}
		one.measure("57014")
		if got := log.String(); !strings.HasSuffix(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "secret") {
			t.Errorf("log of %s after %v = %q, want the suffix %q and no query text", c.sql, c.took, got, c.want)
		}
		if told != "57014" {
			t.Errorf("code passed to Ran = %q, want 57014", told)
		}
	}
}
