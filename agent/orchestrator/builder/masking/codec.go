package masking

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
)

// maskAsText masks a column by converting each value to text and back. Only constants, noise, hashes and fractional
// numbers need this slow path.
func (c *Column) maskAsText(p *permuter, in *result.Column, n int) (result.Column, error) {
	out := emptyLike(in, in.Nulls, n)
	for i := range n {
		if in.Null(i) {
			continue
		}
		value, err := appendValue(nil, in, i)
		if err == nil {
			err = setValue(&out, i, string(c.mask(p, nil, value)))
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// emptyLike returns a column of n zero values that is represented like in. It shares none of the original values.
func emptyLike(in *result.Column, nulls []bool, n int) result.Column {
	out := result.Column{Kind: in.Kind, Scale: in.Scale, Nulls: nulls}
	switch {
	case in.Kind == result.Decimal && in.Bigs != nil:
		out.Bigs = slices.Repeat([]*big.Int{new(big.Int)}, n)
	case in.Kind == result.Float:
		out.Floats = make([]float64, n)
	case in.Kind == result.Interval:
		out.Intervals = make([]result.Span, n)
	case in.Kind == result.Text || in.Kind == result.Bytea || in.Kind == result.UUID:
		out.Bytes = make([][]byte, n)
	default:
		out.Ints = make([]int64, n)
	}
	return out
}

func appendValue(dst []byte, c *result.Column, i int) ([]byte, error) {
	switch c.Kind {
	case result.Bool:
		return append(dst, "ft"[c.Ints[i]&1]), nil
	case result.Int:
		return strconv.AppendInt(dst, c.Ints[i], 10), nil
	case result.Float:
		return strconv.AppendFloat(dst, c.Floats[i], 'g', -1, 64), nil
	case result.Decimal:
		return encode.AppendDecimal(dst, c, i), nil
	case result.Bytea:
		return hex.AppendEncode(append(dst, `\x`...), c.Bytes[i]), nil
	case result.UUID:
		return encode.AppendUUID(dst, c.Bytes[i]), nil
	case result.Date:
		day := epoch.AddDate(0, 0, int(c.Ints[i]))
		return append(dst, cmp.Or(infinities[c.Ints[i]], day.Format(time.DateOnly))...), nil
	case result.Timestamp:
		at := time.UnixMicro(epoch.UnixMicro() + c.Ints[i]).UTC()
		return append(dst, cmp.Or(infinities[c.Ints[i]], at.Format("2006-01-02 15:04:05.999999"))...), nil
	}
	return nil, fmt.Errorf("unsupported column kind %d", c.Kind)
}

var infinities = map[int64]string{math.MaxInt64: "infinity", math.MinInt64: "-infinity"}

// setValue is the inverse of appendValue.
func setValue(c *result.Column, i int, v string) (err error) {
	switch c.Kind {
	case result.Float:
		c.Floats[i], err = strconv.ParseFloat(v, 64)
	case result.Decimal:
		whole, fraction, _ := strings.Cut(v, ".")
		n, ok := new(big.Int).SetString(whole+(fraction + strings.Repeat("0", c.Scale))[:c.Scale], 10)
		switch {
		case ok && c.Bigs != nil:
			c.Bigs[i] = n
		case ok && n.IsInt64():
			c.Ints[i] = n.Int64()
		default:
			err = errors.New("invalid number")
		}
	case result.Bytea, result.UUID:
		c.Bytes[i], err = hex.DecodeString(strings.ReplaceAll(strings.TrimPrefix(v, `\x`), "-", ""))
	default:
		c.Ints[i], err = parseInt(c.Kind, v)
	}
	return err
}

func parseInt(kind result.Kind, v string) (int64, error) {
	for n, word := range infinities {
		if v == word {
			return n, nil
		}
	}
	switch kind {
	case result.Bool:
		return map[string]int64{"t": 1, "true": 1}[v], nil
	case result.Date:
		t, err := time.Parse(time.DateOnly, v)
		return (t.Unix() - epoch.Unix()) / daySeconds, err
	case result.Timestamp:
		t, err := time.Parse(time.DateTime, v)
		if err != nil { // a constant may have no time part
			t, err = time.Parse(time.DateOnly, v)
		}
		return t.UnixMicro() - epoch.UnixMicro(), err
	}
	return strconv.ParseInt(v, 10, 64)
}
