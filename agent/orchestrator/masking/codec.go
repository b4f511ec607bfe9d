package masking

import (
	"encoding/hex"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/result"
)

// maskAsText masks a column by converting each value to text and back. Only constants, noise, hashes and fractional
// numbers need this slow path.
func (c *Column) maskAsText(p *permuter, in *result.Column, n int) (result.Column, error) {
	out := result.Column{Kind: in.Kind, Scale: in.Scale, Nulls: in.Nulls}
	var text []byte
	for i := range n {
		text = text[:0]
		if !in.Null(i) {
			value, err := appendValue(nil, in, i)
			if err != nil {
				return out, err
			}
			text = c.mask(p, text, value)
		}
		if err := addValue(&out, string(text), in.Null(i), in.Bigs != nil); err != nil {
			return out, err
		}
	}
	return out, nil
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
		if c.Ints[i] != math.MaxInt64 && c.Ints[i] != math.MinInt64 {
			return epoch.AddDate(0, 0, int(c.Ints[i])).AppendFormat(dst, time.DateOnly), nil
		}
		return appendInfinity(dst, c.Ints[i]), nil
	case result.Timestamp:
		if c.Ints[i] != math.MaxInt64 && c.Ints[i] != math.MinInt64 {
			return time.UnixMicro(epoch.UnixMicro()+c.Ints[i]).UTC().AppendFormat(dst, "2006-01-02 15:04:05.999999"), nil
		}
		return appendInfinity(dst, c.Ints[i]), nil
	}
	return nil, fmt.Errorf("unsupported column kind %d", c.Kind)
}

func appendInfinity(dst []byte, v int64) []byte {
	if v < 0 {
		dst = append(dst, '-')
	}
	return append(dst, "infinity"...)
}

func addValue(c *result.Column, v string, null, bigs bool) error {
	var err error
	switch c.Kind {
	case result.Bool, result.Int, result.Date, result.Timestamp:
		var n int64
		if !null {
			n, err = parseInt(c.Kind, v)
		}
		c.Ints = append(c.Ints, n)
	case result.Float:
		var f float64
		if !null {
			f, err = strconv.ParseFloat(v, 64)
		}
		c.Floats = append(c.Floats, f)
	case result.Decimal:
		whole, fraction, _ := strings.Cut(v, ".")
		fraction = (fraction + strings.Repeat("0", c.Scale))[:c.Scale]
		n, ok := new(big.Int).SetString(whole+fraction, 10)
		if null {
			n, ok = new(big.Int), true
		}
		if !ok || !bigs && !n.IsInt64() {
			return fmt.Errorf("invalid number")
		}
		if bigs {
			c.Bigs = append(c.Bigs, n)
		} else {
			c.Ints = append(c.Ints, n.Int64())
		}
	case result.Bytea, result.UUID:
		var raw []byte
		raw, err = hex.DecodeString(strings.ReplaceAll(strings.TrimPrefix(v, `\x`), "-", ""))
		c.Bytes = append(c.Bytes, raw)
	default:
		return fmt.Errorf("unsupported column kind %d", c.Kind)
	}
	return err
}

func parseInt(kind result.Kind, v string) (int64, error) {
	switch v {
	case "infinity":
		return math.MaxInt64, nil
	case "-infinity":
		return math.MinInt64, nil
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
