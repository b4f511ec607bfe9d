package duckdb

import (
	"errors"
	"unsafe"

	duck "github.com/duckdb/duckdb-go-bindings"

	"foreshadow/sql/numeric"
	"math/big"
)

// numericFunction is an SQL function with PostgreSQL's numeric semantics. Its arguments are DECIMALs, numeric strings,
// or its own result type STRUCT(s INTEGER, v HUGEINT), which holds the scale and the unscaled value. DuckDB's C API
// cannot declare that a function may fail, so the caller must keep it behind its guard conditions.
type numericFunction struct {
	args int
	do   func(z, x, y *numeric.Number) error // nil returns the argument as text
	// volatile keeps a repeated call from being evaluated for all rows, even inside a coalesce.
	volatile bool
}

var numericFunctions = map[string]numericFunction{
	"numeric_of":      {args: 1, do: func(z, x, _ *numeric.Number) error { return z.Round(x, x.Scale, numeric.Exact) }},
	"numeric_key":     {args: 1, do: func(z, x, _ *numeric.Number) error { return z.Key(x) }},
	"numeric_text":    {args: 1},
	"numeric_add":     infallible((*numeric.Number).Add),
	"numeric_sub":     infallible((*numeric.Number).Sub),
	"numeric_mul":     infallible((*numeric.Number).Mul),
	"numeric_compare": infallible((*numeric.Number).Compare),
	"numeric_div":     {args: 2, do: (*numeric.Number).Div, volatile: true},
	"numeric_round":   rounding(numeric.Nearest),
	"numeric_trunc":   rounding(numeric.TowardZero),
	"numeric_floor":   rounding(numeric.Down),
	"numeric_ceil":    rounding(numeric.Up),
	"numeric_exact":   rounding(numeric.Exact),
}

func infallible(do func(z, x, y *numeric.Number)) numericFunction {
	return numericFunction{args: 2, do: func(z, x, y *numeric.Number) error { do(z, x, y); return nil }}
}

// rounding takes the scale as its second argument.
func rounding(how numeric.Rounding) numericFunction {
	return numericFunction{args: 2, do: func(z, x, y *numeric.Number) error { return z.Round(x, int(y.Units.Int64()), how) }}
}

func numericScalars() (all []scalar) {
	for name, nf := range numericFunctions {
		f := scalar{name: name, result: nf.result(), compute: nf.compute, volatile: nf.volatile}
		for range nf.args {
			f.args = append(f.args, duck.CreateLogicalType(duck.TypeAny))
		}
		all = append(all, f)
	}
	return all
}

func (f numericFunction) result() duck.LogicalType {
	if f.do == nil {
		return duck.CreateLogicalType(duck.TypeVarchar)
	}
	s, v := duck.CreateLogicalType(duck.TypeInteger), duck.CreateLogicalType(duck.TypeHugeInt)
	defer duck.DestroyLogicalType(&s)
	defer duck.DestroyLogicalType(&v)
	return duck.CreateStructType([]duck.LogicalType{s, v}, []string{"s", "v"})
}

// compute calls run and embeds an SQLSTATE in its errors.
func (f numericFunction) compute(n int, in duck.DataChunk, out duck.Vector) error {
	switch err := f.run(n, in, out); {
	case errors.Is(err, numeric.ErrDivision):
		return errors.New("FS22012:division by zero")
	case errors.Is(err, numeric.ErrText):
		return errors.New("FS0A000:NaN and infinity as numeric are not supported by the shadow")
	case errors.Is(err, numeric.ErrInexact), errors.Is(err, errDigits):
		return errors.New("FS22003:" + errDigits.Error())
	default:
		return err
	}
}

func (f numericFunction) run(n int, in duck.DataChunk, out duck.Vector) (err error) {
	args, vectors := make([]numberReader, f.args), make([]duck.Vector, f.args)
	for k := range args {
		vectors[k] = duck.DataChunkGetVector(in, duck.IdxT(k))
		if args[k], err = newNumberReader(vectors[k], n); err != nil {
			return err
		}
	}
	null := nullsOf(n, vectors...)
	write := f.writer(out, n, null)
	var x [2]numeric.Number
	for i := range n {
		if isSet(null, i) {
			continue
		}
		for k, read := range args {
			if err := read(&x[k], i); err != nil {
				return err
			}
		}
		if err := write(i, &x[0], &x[1]); err != nil {
			return err
		}
	}
	return nil
}

// writer sets the rows in null to NULL, and returns a function that computes one of the other rows.
func (f numericFunction) writer(out duck.Vector, n int, null []uint64) func(i int, x, y *numeric.Number) error {
	if setNulls(out, null); f.do == nil {
		var text []byte
		return func(i int, x, _ *numeric.Number) error {
			text = x.Append(text[:0])
			duck.UnsafeVectorAssignStringElementLen(out, duck.IdxT(i), text)
			return nil
		}
	}
	part := func(k duck.IdxT) unsafe.Pointer {
		v := duck.StructVectorGetChild(out, k)
		setNulls(v, null)
		return duck.VectorGetData(v)
	}
	scales, units := unsafe.Slice((*int32)(part(0)), n), unsafe.Slice((*hugeint)(part(1)), n)
	var z numeric.Number
	return func(i int, x, y *numeric.Number) error {
		if err := f.do(&z, x, y); err != nil {
			return err
		}
		scales[i] = int32(z.Scale)
		return units[i].set(&z.Units)
	}
}

type numberReader func(z *numeric.Number, i int) error

func newNumberReader(v duck.Vector, n int) (numberReader, error) {
	t := duck.VectorGetColumnType(v)
	defer duck.DestroyLogicalType(&t)
	id, scale := duck.GetTypeId(t), 0
	if id == duck.TypeDecimal {
		id, scale = duck.DecimalInternalType(t), int(duck.DecimalScale(t))
	}
	switch data := duck.VectorGetData(v); id {
	case duck.TypeSmallInt:
		return unitsOf(unsafe.Slice((*int16)(data), n), scale), nil
	case duck.TypeInteger:
		return unitsOf(unsafe.Slice((*int32)(data), n), scale), nil
	case duck.TypeBigInt:
		return unitsOf(unsafe.Slice((*int64)(data), n), scale), nil
	case duck.TypeHugeInt:
		all := unsafe.Slice((*hugeint)(data), n)
		return func(z *numeric.Number, i int) error { all[i].get(&z.Units); z.Scale = scale; return nil }, nil
	case duck.TypeVarchar:
		all := unsafe.Slice((*stringT)(data), n)
		return func(z *numeric.Number, i int) error { return z.Parse(all[i].bytes()) }, nil
	case duck.TypeStruct:
		if duck.StructTypeChildCount(t) == 2 && hasType(duck.StructVectorGetChild(v, 0), duck.TypeInteger) &&
			hasType(duck.StructVectorGetChild(v, 1), duck.TypeHugeInt) {
			scales := unsafe.Slice((*int32)(duck.VectorGetData(duck.StructVectorGetChild(v, 0))), n)
			all := unsafe.Slice((*hugeint)(duck.VectorGetData(duck.StructVectorGetChild(v, 1))), n)
			return func(z *numeric.Number, i int) error { all[i].get(&z.Units); z.Scale = int(scales[i]); return nil }, nil
		}
	}
	return nil, errors.New("the argument is not numeric")
}

func hasType(v duck.Vector, id duck.Type) bool {
	t := duck.VectorGetColumnType(v)
	defer duck.DestroyLogicalType(&t)
	return duck.GetTypeId(t) == id
}

func unitsOf[T int16 | int32 | int64](all []T, scale int) numberReader {
	return func(z *numeric.Number, i int) error { z.Units.SetInt64(int64(all[i])); z.Scale = scale; return nil }
}

// hugeint is DuckDB's 128-bit integer. big.Word has 64 bits on all platforms that DuckDB supports.
type hugeint struct {
	lower uint64
	upper int64
}

var errDigits = errors.New("a number has more digits than the shadow can hold")

func (h hugeint) get(z *big.Int) *big.Int {
	negative := h.upper < 0
	if negative {
		h = h.negated()
	}
	if z.SetBits(append(z.Bits()[:0], big.Word(h.lower), big.Word(h.upper))); negative {
		z.Neg(z)
	}
	return z
}

func (h *hugeint) set(z *big.Int) error {
	if z.BitLen() > 127 {
		return errDigits
	}
	var words [2]big.Word
	copy(words[:], z.Bits())
	*h = hugeint{uint64(words[0]), int64(words[1])}
	if z.Sign() < 0 {
		*h = h.negated()
	}
	return nil
}

func (h hugeint) negated() hugeint {
	if h.lower == 0 {
		return hugeint{0, -h.upper}
	}
	return hugeint{-h.lower, ^h.upper}
}
