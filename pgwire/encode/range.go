package encode

import (
	"bytes"

	"github.com/jackc/pgx/v5/pgtype"
)

// The flags of PostgreSQL's binary ranges. Those of the lower bound are shifted left by one for the upper bound.
const (
	rangeEmpty     = 0x01
	rangeInclusive = 0x02
	rangeInfinite  = 0x08
)

// appendRange converts a built-in range from text to binary format. Its bounds are numbers or times, which may be
// quoted but contain no comma or escape.
func appendRange(m *pgtype.Map, dst []byte, element uint32, text []byte) (_ []byte, err error) {
	if string(text) == "empty" {
		return append(dst, rangeEmpty), nil
	}
	low, high, ok := bytes.Cut(bytes.Trim(text, "[()]"), []byte(","))
	if !ok {
		return dst, malformedText("range")
	}
	flagsAt := len(dst)
	dst = append(dst, 0)
	for side, bound := range [][]byte{low, high} {
		if len(bound) == 0 {
			dst[flagsAt] |= rangeInfinite << side
		} else if dst, err = appendSized(m, dst, element, bytes.Trim(bound, `"`)); err != nil {
			return dst, err
		}
		if side == 0 && text[0] == '[' || side == 1 && text[len(text)-1] == ']' {
			dst[flagsAt] |= rangeInclusive << side
		}
	}
	return dst, nil
}
