package pgwire

import (
	"regexp"
	"strings"
	"time"
)

// traceparent matches the W3C trace context that sqlcommenter adds to a statement as a comment.
var traceparent = regexp.MustCompile(`traceparent='[0-9a-f]{2}-([0-9a-f]{32})-([0-9a-f]{16})-[0-9a-f]{2}'`)

type trace struct{ id, span string }

func traceOf(sql string) (t trace) {
	if strings.Contains(sql, "traceparent=") {
		if m := traceparent.FindStringSubmatch(sql); m != nil {
			t = trace{strings.Clone(m[1]), strings.Clone(m[2])} // do not keep a large query text alive
		}
	}
	return t
}

// measure reports a statement's duration and SQLSTATE. Slow statements are logged without their text, which may contain
// user data.
func (c *client) measure(code string) {
	took := time.Since(c.began)
	c.options.Ran(took, code)
	if c.options.Slow <= 0 || took < c.options.Slow {
		return
	}
	about := []any{"took_ms", took.Milliseconds(), "sqlstate", code}
	if c.trace != (trace{}) {
		about = append(about, "trace_id", c.trace.id, "span_id", c.trace.span)
	}
	c.log.Warn("a statement was slow", about...)
}
