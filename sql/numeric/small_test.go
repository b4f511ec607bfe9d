package numeric

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// randomSmall favors the values at which words overflow, digit counts change and quotients end in halves.
func randomSmall(rnd *rand.Rand) Small {
	n := new(big.Int)
	switch rnd.IntN(5) {
	case 0:
		n.Lsh(big.NewInt(1), []uint{0, 63, 64, 126, 127}[rnd.IntN(5)])
	case 1:
		n.Mul(power(rnd.IntN(38)), big.NewInt(1+4*rnd.Int64N(2)))
	case 2:
		n.Mul(n.SetUint64(rnd.Uint64()>>rnd.IntN(64)), new(big.Int).SetUint64(rnd.Uint64()>>1))
	default:
		n.SetUint64(rnd.Uint64() >> rnd.IntN(64))
	}
	z := Number{Units: *n.Add(n, big.NewInt(rnd.Int64N(3)-1)), Scale: rnd.IntN([]int{3, 8, 45, 1100, 17000}[rnd.IntN(100)/24])}
	x, ok := z.Small()
	if !ok {
		return randomSmall(rnd)
	}
	x.Negative = rnd.IntN(2) == 0
	return x
}

func general(x Small) *Number {
	z := &Number{Scale: x.Scale}
	x.Big(&z.Units)
	return z
}

func TestFastPathIsUsedAndMatchesGeneralPath(t *testing.T) {
	t.Parallel()
	rnd, used := rand.New(rand.NewPCG(1, 2)), map[string]int{}
	const rounds = 50_000
	for range rounds {
		x, y, scale, how := randomSmall(rnd), randomSmall(rnd), rnd.IntN(30), Rounding(rnd.IntN(5))
		a, b := general(x), general(y)
		check := func(name string, fast func(Small) (Small, bool), slow func(z *Number) error) {
			got, ok := fast(y)
			if !ok {
				return
			}
			used[name]++
			var want Number
			if err := slow(&want); err != nil || got.Hi>>63 != 0 || got.Scale != want.Scale || general(got).Units.Cmp(&want.Units) != 0 {
				t.Fatalf("%s of %+v and %+v (scale %d, rounding %d): got %+v, want %s, %v", name, x, y, scale, how, got, want.Append(nil), err)
			}
		}

		check("add", x.Add, func(z *Number) error { z.Add(a, b); return nil })
		check("sub", x.Sub, func(z *Number) error { z.Sub(a, b); return nil })
		check("mul", x.Mul, func(z *Number) error { z.Mul(a, b); return nil })
		check("compare", x.Compare, func(z *Number) error { z.Compare(a, b); return nil })
		check("div", x.Div, func(z *Number) error { return z.Div(a, b) })
		check("round", func(Small) (Small, bool) { return x.Round(scale, how) }, func(z *Number) error { return z.Round(a, scale, how) })
		check("parse", func(Small) (Small, bool) { return ParseSmall(a.Append(nil)) }, func(z *Number) error { return z.Parse(a.Append(nil)) })
	}

	for _, name := range []string{"add", "sub", "mul", "compare", "div", "round", "parse"} {
		if used[name] < rounds/20 {
			t.Errorf("the fast path of %s handled only %d of %d cases", name, used[name], rounds)
		}
	}
}

func TestParseRejectsAnythingButPlainDecimals(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "-", ".", "NaN", "Infinity", "-Infinity", "1.2.3", "1..2", "--1", "1.-2", "1e3", "1_0", " 1"} {
		if _, ok := ParseSmall([]byte(text)); ok || new(Number).Parse([]byte(text)) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
