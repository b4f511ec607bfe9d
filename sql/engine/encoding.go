package engine

import (
	"slices"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// The shadow's text is UTF-8, which the connection translates for clients of most other encodings. A session that has been
// given another one all the same can read only what is the same in both: other bytes would be other characters to it.

// inUTF8 says that the client, and with it the session on the mirror, takes text as it is.
func (s *querySession) inUTF8() bool {
	status := s.Status()
	client, server := status["client_encoding"], status["server_encoding"]
	return client == "UTF8" || client == "UNICODE" || // the one alias that PostgreSQL reports as it is
		client == "SQL_ASCII" && (server == client || server == "UTF8")
}

// asciiOnly says for each column of the result whether its values may hold nothing but ASCII, as they are text for a
// client of another encoding. nil means that all may hold anything.
func (p *shadowPortal) asciiOnly() []bool {
	if p.st.s.inUTF8() {
		return nil
	}
	out := make([]bool, len(p.st.fields))
	for i := range out {
		out[i] = len(p.formats) == 0 || p.formats[min(i, len(p.formats)-1)] == 0
	}
	return out
}

// checkASCII refuses a batch with another character in one of these columns; nil are all.
func checkASCII(b *result.Batch, only []bool) error {
	for i := range b.Columns {
		c := &b.Columns[i]
		if c.Kind != result.Text && (c.Kind != result.Encoded || only != nil && !only[i]) {
			continue
		}
		for _, v := range c.Bytes[:b.Len] {
			if slices.ContainsFunc(v, func(char byte) bool { return char >= 0x80 }) {
				return errNotASCII
			}
		}
	}
	return nil
}

var errNotASCII = sqlerr.New(sqlerr.FeatureNotSupported, "text that is not ASCII can be read in UTF8 only").
	WithHint("SET client_encoding = 'UTF8'")
