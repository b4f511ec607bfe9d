package duckdb

import (
	"errors"
	"math/big"
)

// hugeint is DuckDB's 128-bit integer. big.Word has 64 bits on all platforms that DuckDB supports.
type hugeint struct {
	lower uint64
	upper int64
}

var errDigits = errors.New("a number has more digits than the shadow can hold")

func (h hugeint) get(z *big.Int) *big.Int {
	if h.upper < 0 {
		return z.Neg(z.SetBits(h.negated().words(z.Bits())))
	}
	return z.SetBits(h.words(z.Bits()))
}

func (h *hugeint) set(z *big.Int) error {
	if z.BitLen() > 127 {
		return errDigits
	}
	switch words := z.Bits(); len(words) {
	case 0:
		*h = hugeint{}
	case 1:
		*h = hugeint{lower: uint64(words[0])}
	default:
		*h = hugeint{uint64(words[0]), int64(words[1])}
	}
	if z.Sign() < 0 {
		*h = h.negated()
	}
	return nil
}

func (h hugeint) words(in []big.Word) []big.Word {
	return append(in[:0], big.Word(h.lower), big.Word(h.upper))
}

func (h hugeint) negated() hugeint {
	if h.lower == 0 {
		return hugeint{0, -h.upper}
	}
	return hugeint{-h.lower, ^h.upper}
}
