package rewrite

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// plainLiteral types a literal as PostgreSQL does. Strings and NULL stay untyped until their context is known.
func plainLiteral(c *pg.A_Const) value {
	v := value{konst: true, at: c.Location}
	switch x := c.Val.(type) {
	case *pg.A_Const_Ival:
		v.oid = types.Int4
		return v.from(strconv.Itoa(int(x.Ival.Ival)))
	case *pg.A_Const_Fval:
		if i, err := strconv.ParseInt(x.Fval.Fval, 10, 64); err == nil {
			v.oid = types.Int8
			return v.from(strconv.FormatInt(i, 10))
		}
		return numericLiteral(&x.Fval.Fval, c.Location)
	case *pg.A_Const_Boolval:
		v.oid, v.sql = types.Bool, strings.ToUpper(strconv.FormatBool(x.Boolval.Boolval))
	case *pg.A_Const_Sval:
		v.oid, v.lit = types.Unknown, &x.Sval.Sval
	case nil:
		if !c.Isnull {
			v.oid = types.Int4
			return v.from("0")
		}
		v.oid, v.null = types.Unknown, true
	default:
		unsupported(c.Location, "this literal")
	}
	return v
}

// literal prints an evaluated constant in DuckDB's syntax. A nil text is NULL.
func (c *converter) literal(oid uint32, text *string, at int32) value {
	if oid == types.Numeric {
		return numericLiteral(text, at)
	}
	ty := types.Of(oid, -1)
	v := value{oid: oid, konst: true, at: at, opaque: !ty.Exact && oid != types.BPChar, equal: c.in.Types[oid].Equal}
	if text == nil {
		v.sql = cast("NULL", ty.DuckDB)
		return v
	}

	switch oid {
	case types.Float4, types.Float8:
		return v.from(quote.Standard(floatText(*text)))
	case types.Interval:
		f := strings.Fields(*text)
		if len(f) != 3 {
			f = []string{"0", "0", "0"} // not computed yet
		}
		v.sql = fmt.Sprintf("(to_months(%s) + to_days(%s) + to_microseconds(%s))", f[0], f[1], f[2])
	case types.Bytea:
		v.sql = "from_hex(" + quote.Standard(*text) + ")"
	case types.Text, types.Varchar, types.Name:
		v.sql = quote.Standard(*text)
	case types.Bool:
		v.sql = strings.ToUpper(*text)
	default:
		refuseIf(isDateTime(oid) && strings.HasSuffix(*text, "BC"), at, "BC dates are not supported by the shadow")
		return v.from(quote.Standard(*text))
	}
	return v
}

// floatText decodes the hex output of float8send.
func floatText(h string) string {
	bits, err := strconv.ParseUint(h, 16, 64)
	if err != nil || len(h) != 16 {
		return "NaN"
	}
	return strconv.FormatFloat(math.Float64frombits(bits), 'g', -1, 64)
}

// numericLiteral preserves the written digits, which determine the scale.
func numericLiteral(text *string, at int32) value {
	v := inDecimal("NULL", 1, 0)
	if text != nil {
		s := plainDecimal(*text)
		digits := strings.TrimLeft(strings.ReplaceAll(strings.TrimLeft(s, "+-"), ".", ""), "0")
		_, frac, _ := strings.Cut(s, ".")
		p := max(len(digits), len(frac), 1)
		unsupportedIf(s == "" || p > 38, at, "this number")
		v = fixed("", p, len(frac)).from(quote.Standard(s))
		v.at = at
	}
	v.konst = true
	return v
}

// plainDecimal expands an exponent as PostgreSQL does (1.5e3 becomes 1500). It returns "" for an invalid number.
func plainDecimal(s string) string {
	m, exp, hasExp := strings.Cut(strings.ToLower(strings.ReplaceAll(s, "_", "")), "e")
	e, err := strconv.Atoi(exp)
	if hasExp && (err != nil || e > 100 || e < -100) {
		return ""
	}
	whole, frac, _ := strings.Cut(strings.TrimLeft(m, "+-"), ".")
	if strings.Trim(whole+frac, "0123456789") != "" || len(m) > maxRepeated {
		return ""
	}
	n, _ := new(big.Rat).SetString(m + "e" + strconv.Itoa(e))
	if n == nil {
		return ""
	}
	return n.FloatString(max(len(frac)-e, 0))
}

// list reads a constant array into its elements; ok is false for a NULL array.
func (c *converter) list(oid uint32, text *string, at int32) (items []value, ok bool) {
	elem, known := elements[oid]
	refuseIf(!known, at, "arrays of this type are not supported by the shadow")
	if text == nil {
		return nil, false
	}

	var raw []json.RawMessage
	err := json.Unmarshal([]byte(*text), &raw)
	for _, r := range raw {
		item := new(string)
		switch {
		case string(r) == "null":
			item = nil
		case json.Unmarshal(r, item) != nil: // not a string
			*item = string(r)
		}
		refuseIf(err != nil || r[0] == '[', at, "arrays of several dimensions are not supported by the shadow")
		if isFloat(elem) && item != nil {
			items = append(items, of(elem, "").from(quote.Standard(*item)))
			continue
		}
		items = append(items, c.literal(elem, item, at))
	}
	return items, true
}

// Number parses an evaluated number. A float is given as the hex output of float8send.
func Number(text string) (float64, error) {
	if len(text) == 16 {
		text = floatText(text)
	}
	return strconv.ParseFloat(text, 64)
}
