package engine

import (
	"slices"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// Shadow text is UTF-8, which pgwire converts for most client encodings. A session whose encoding was changed in a way
// that pgwire does not intercept can read only ASCII, because it would misinterpret other bytes.

// inUTF8 reports whether the session accepts UTF-8 text without conversion.
func (s *querySession) inUTF8() bool {
	status := s.Status()
	client, server := status["client_encoding"], status["server_encoding"]
	return client == "UTF8" || client == "UNICODE" || // the only alias that PostgreSQL reports verbatim
		client == "SQL_ASCII" && (server == client || server == "UTF8")
}

// asciiOnly reports, per result column, whether its values must be ASCII. It returns nil if there is no restriction.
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

// checkASCII rejects non-ASCII text in the given columns; nil means all columns.
func checkASCII(b *result.Batch, only []bool) error {
	for i := range b.Columns {
		c := &b.Columns[i]
		if c.Kind != result.Text && (c.Kind != result.Encoded || only != nil && !only[i]) {
			continue
		}
		if slices.ContainsFunc(c.Bytes[:b.Len], notASCII) {
			return errNotASCII
		}
	}
	return nil
}

func notASCII(v []byte) bool {
	return slices.ContainsFunc(v, func(char byte) bool { return char >= 0x80 })
}

var errNotASCII = sqlerr.New(sqlerr.FeatureNotSupported, "text that is not ASCII can be read in UTF8 only").
	WithHint("SET client_encoding = 'UTF8'")
