package duckdb

import (
	"errors"
	"unsafe"

	"foreshadow/sql/numeric"

	duck "github.com/duckdb/duckdb-go-bindings"
)

// numericFunction is an SQL function with PostgreSQL's numeric semantics. Its arguments are DECIMALs, numeric strings,
// or its own result type STRUCT(s INTEGER, v HUGEINT), which holds the scale and the unscaled value. DuckDB's C API
// cannot declare that a function may fail, so the caller must keep it behind its guard conditions.
type numericFunction struct {
	args int
	do   func(z, x, y *numeric.Number) error            // nil returns the argument as text
	fast func(x, y numeric.Small) (numeric.Small, bool) // is tried before do; may be nil
	// volatile keeps a repeated call from being evaluated for all rows, even inside a coalesce.
	volatile bool
}

var numericFunctions = map[string]numericFunction{
	"numeric_of": {args: 1, do: func(z, x, _ *numeric.Number) error { return z.Round(x, x.Scale, numeric.Exact) },
		fast: func(x, _ numeric.Small) (numeric.Small, bool) { return x, true }},
	"numeric_key":        {args: 1, do: func(z, x, _ *numeric.Number) error { return z.Key(x) }},
	"numeric_text":       {args: 1},
	"numeric_add":        infallible((*numeric.Number).Add, numeric.Small.Add),
	"numeric_sub":        infallible((*numeric.Number).Sub, numeric.Small.Sub),
	"numeric_mul":        infallible((*numeric.Number).Mul, numeric.Small.Mul),
	"numeric_compare":    infallible((*numeric.Number).Compare, numeric.Small.Compare),
	"numeric_div":        {args: 2, do: (*numeric.Number).Div, fast: numeric.Small.Div, volatile: true},
	"numeric_shared_div": {args: 2, do: (*numeric.Number).Div, fast: numeric.Small.Div},
	"numeric_round":      rounding(numeric.Nearest),
	"numeric_trunc":      rounding(numeric.TowardZero),
	"numeric_floor":      rounding(numeric.Down),
	"numeric_ceil":       rounding(numeric.Up),
	"numeric_exact":      rounding(numeric.Exact),
}

func infallible(do func(z, x, y *numeric.Number), fast func(x, y numeric.Small) (numeric.Small, bool)) numericFunction {
	return numericFunction{args: 2, do: func(z, x, y *numeric.Number) error { do(z, x, y); return nil }, fast: fast}
}

// rounding takes the scale as its second argument.
func rounding(how numeric.Rounding) numericFunction {
	return numericFunction{args: 2,
		do:   func(z, x, y *numeric.Number) error { return z.Round(x, int(y.Units.Int64()), how) },
		fast: func(x, y numeric.Small) (numeric.Small, bool) { return x.Round(int(hugeintOf(y).lower), how) }}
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
	args := [2]operand{1: {small: func(int) (numeric.Small, bool) { return numeric.Small{}, true }}}
	vectors := make([]duck.Vector, f.args)
	for k := range vectors {
		vectors[k] = duck.DataChunkGetVector(in, duck.IdxT(k))
		if args[k].small, args[k].texts = numberReader(vectors[k], n); args[k].small == nil {
			return errors.New("the argument is not numeric")
		}
	}

	null := nullsOf(n, vectors...)
	setNulls(out, null)
	if f.do == nil {
		return args[0].print(n, null, out)
	}
	for k := range duck.IdxT(2) {
		setNulls(duck.StructVectorGetChild(out, k), null)
	}

	scales, units := structFields(out, n)
	var general numeric.Number
	for i := range n {
		if isSet(null, i) {
			continue
		}
		x, xFits := args[0].small(i)
		y, yFits := args[1].small(i)
		z, ok := x, false
		if xFits && yFits && f.fast != nil {
			z, ok = f.fast(x, y)
		}
		if !ok {
			if err := args[0].load(i); err != nil {
				return err
			}
			if err := args[1].load(i); err != nil {
				return err
			}
			if err := f.do(&general, &args[0].Number, &args[1].Number); err != nil {
				return err
			}
			if z, ok = general.Small(); !ok {
				return errDigits
			}
		}
		scales[i], units[i] = int32(z.Scale), hugeintOf(z)
	}
	return nil
}

// operand reads the rows of an argument.
type operand struct {
	small func(i int) (numeric.Small, bool) // fails only for texts
	texts []stringT
	numeric.Number
}

// load sets Number to the value of row i.
func (o *operand) load(i int) error {
	x, ok := o.small(i)
	if !ok {
		return o.Parse(o.texts[i].bytes())
	}
	x.Big(&o.Units)
	o.Scale = x.Scale
	return nil
}

// print writes the rows that are not NULL as text.
func (o *operand) print(n int, null []uint64, out duck.Vector) error {
	to := newOutput(out, n)
	defer to.close()
	var text []byte
	for i := range n {
		if isSet(null, i) {
			continue
		}
		if err := o.load(i); err != nil {
			return err
		}
		text = o.Append(text[:0])
		to.set(i, text)
	}
	return nil
}

func structFields(v duck.Vector, n int) (scales []int32, units []hugeint) {
	data := func(k duck.IdxT) unsafe.Pointer { return duck.VectorGetData(duck.StructVectorGetChild(v, k)) }
	return unsafe.Slice((*int32)(data(0)), n), unsafe.Slice((*hugeint)(data(1)), n)
}

// numberReader returns the fields of an operand, or nil if the vector is not numeric.
func numberReader(v duck.Vector, n int) (small func(i int) (numeric.Small, bool), texts []stringT) {
	t := duck.VectorGetColumnType(v)
	defer duck.DestroyLogicalType(&t)
	id, scale := duck.GetTypeId(t), 0
	if id == duck.TypeDecimal {
		id, scale = duck.DecimalInternalType(t), int(duck.DecimalScale(t))
	}

	switch data := duck.VectorGetData(v); id {
	case duck.TypeSmallInt:
		small = unitsOf(unsafe.Slice((*int16)(data), n), scale)
	case duck.TypeInteger:
		small = unitsOf(unsafe.Slice((*int32)(data), n), scale)
	case duck.TypeBigInt:
		small = unitsOf(unsafe.Slice((*int64)(data), n), scale)
	case duck.TypeHugeInt:
		all := unsafe.Slice((*hugeint)(data), n)
		small = func(i int) (numeric.Small, bool) { return all[i].small(scale), true }
	case duck.TypeVarchar:
		texts = unsafe.Slice((*stringT)(data), n)
		small = func(i int) (numeric.Small, bool) { return numeric.ParseSmall(texts[i].bytes()) }
	case duck.TypeStruct:
		if duck.StructTypeChildCount(t) == 2 && hasType(duck.StructVectorGetChild(v, 0), duck.TypeInteger) &&
			hasType(duck.StructVectorGetChild(v, 1), duck.TypeHugeInt) {
			scales, units := structFields(v, n)
			small = func(i int) (numeric.Small, bool) { return units[i].small(int(scales[i])), true }
		}
	}
	return small, texts
}

func hasType(v duck.Vector, id duck.Type) bool {
	t := duck.VectorGetColumnType(v)
	defer duck.DestroyLogicalType(&t)
	return duck.GetTypeId(t) == id
}

func unitsOf[T int16 | int32 | int64](all []T, scale int) func(i int) (numeric.Small, bool) {
	return func(i int) (numeric.Small, bool) {
		v := int64(all[i])
		return hugeint{uint64(v), v >> 63}.small(scale), true
	}
}

// hugeint is DuckDB's 128-bit integer.
type hugeint struct {
	lower uint64
	upper int64
}

var errDigits = errors.New("a number has more digits than the shadow can hold")

func (h hugeint) small(scale int) numeric.Small {
	negative := h.upper < 0
	if negative {
		h = h.negated()
	}
	return numeric.Small{Hi: uint64(h.upper), Lo: h.lower, Negative: negative, Scale: scale}
}

func hugeintOf(x numeric.Small) hugeint {
	if x.Negative {
		return hugeint{x.Lo, int64(x.Hi)}.negated()
	}
	return hugeint{x.Lo, int64(x.Hi)}
}

func (h hugeint) negated() hugeint {
	if h.lower == 0 {
		return hugeint{0, -h.upper}
	}
	return hugeint{-h.lower, ^h.upper}
}
