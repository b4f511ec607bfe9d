package pgwire

import (
	"regexp"
	"strings"

	"foreshadow/pgwire/charset"
	"foreshadow/pgwire/encode"
	"foreshadow/sql/session"
	"foreshadow/sql/sqlerr"
)

// Sessions always use UTF-8, and the connection converts for clients with other encodings. setEncoding therefore
// intercepts SET client_encoding in the form that libpq sends. The session handles any other way of changing it.

var setEncoding = regexp.MustCompile(
	`(?i)^\s*SET\s+(?:SESSION\s+)?(?:NAMES\s|client_encoding\s*(?:=|\sTO\s))\s*(?:'([^']+)'|([a-z0-9_]+))\s*$`)

var resetEncoding = regexp.MustCompile(`(?i)^\s*RESET\s+(?:client_encoding|ALL)\s*$`)

// recodes returns the change of client encoding that takes effect once a statement has run. If the encoding needs
// conversion, it rewrites the statement to set UTF8.
func (c *client) recodes(t *session.Text) (apply func()) {
	to := c.charset
	switch m := setEncoding.FindStringSubmatch(t.SQL); {
	case m == nil && !resetEncoding.MatchString(t.SQL):
		return func() {}
	case m != nil && !strings.EqualFold(m[2], "default"):
		if to = charset.Find(m[1] + m[2]); to != nil {
			*t = session.Text{SQL: "SET client_encoding = 'UTF8'", Offset: t.Offset}
		}
	}
	return func() { c.out.charset = to }
}

// encodingName returns the client_encoding to report, given the session's value.
func (c *client) encodingName(ofSession string) string {
	if ofSession != "UTF8" {
		c.out.charset = nil
	}
	if c.out.charset != nil {
		return c.out.charset.Name
	}
	return ofSession
}

// decodeParams converts the text values of a Bind message to UTF-8.
func (c *client) decodeParams(params []session.Param, types []uint32) (err error) {
	if c.out.charset == nil {
		return nil
	}
	for i := range params {
		if p := &params[i]; p.Value != nil && (p.Format == 0 || encode.IsText(types[i])) {
			if p.Value, err = c.out.charset.Decode(p.Value); err != nil {
				return err
			}
		}
	}
	return nil
}

var errBinaryText = sqlerr.New(sqlerr.FeatureNotSupported, "COPY in binary format can be read in UTF8 only").
	WithHint("SET client_encoding = 'UTF8'")
