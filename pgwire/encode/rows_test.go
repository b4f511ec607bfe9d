package encode

import (
	"bytes"
	"math/big"
	"slices"
	"testing"
	"time"

	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// iso is how a new session writes values.
var iso = &Settings{Location: time.UTC}

func TestBinaryFormatIsRefusedForTextOnlyColumns(t *testing.T) {
	t.Parallel()
	settings := func() (*Settings, error) { return iso, nil }
	for _, c := range []struct {
		kind result.Kind
		oid  uint32
	}{{result.Text, 16999}, {result.Text, 4451}, {result.Text, 6150}, {result.Float, types.Int4}, {result.Interval, types.Text}} {
		e, err := New([]result.Field{{Name: "c", TypeOID: c.oid}}, []int16{1}, settings)
		if err != nil {
			t.Fatal(err)
		}
		b := &result.Batch{Len: 1, Columns: []result.Column{{Kind: c.kind, Bytes: [][]byte{{'x'}}}}}
		if err := e.Batch(b); sqlerr.Code(err) != sqlerr.FeatureNotSupported {
			t.Errorf("kind %d as type %d: got %v, want SQLSTATE 0A000", c.kind, c.oid, err)
		}
	}
}

func TestSmallDecimalsEncodeLikeBigOnes(t *testing.T) {
	t.Parallel()
	ints := []int64{0, 5, -5, 123456, -9223372036854775808}
	for scale := range 20 {
		for _, v := range ints {
			small := result.Column{Kind: result.Decimal, Scale: scale, Ints: []int64{v}}
			large := result.Column{Kind: result.Decimal, Scale: scale, Bigs: []*big.Int{big.NewInt(v)}}
			for format := range int16(2) {
				if a, b := encodeOne(t, types.Numeric, format, iso, small), encodeOne(t, types.Numeric, format, iso, large); string(a) != string(b) {
					t.Errorf("%d with %d decimals in format %d: %x and %x, want them equal", v, scale, format, a, b)
				}
			}
		}
	}
}

// Big numbers are the exception.
func TestEncodingRowsDoesNotAllocate(t *testing.T) {
	fields := make([]result.Field, 0, 16)
	b := &result.Batch{Len: 1}
	add := func(oid uint32, c result.Column) {
		fields, b.Columns = append(fields, result.Field{TypeOID: oid}), append(b.Columns, c)
	}
	add(types.Int4, result.Column{Kind: result.Int, Ints: []int64{42}})
	add(types.Float8, result.Column{Kind: result.Float, Floats: []float64{1.5}})
	add(types.Bool, result.Column{Kind: result.Bool, Ints: []int64{1}})
	add(types.Text, result.Column{Kind: result.Text, Bytes: [][]byte{[]byte("hello")}})
	add(types.Numeric, result.Column{Kind: result.Decimal, Scale: 2, Ints: []int64{12345}})
	add(types.Date, result.Column{Kind: result.Date, Ints: []int64{1}})
	add(types.TimestampTZ, result.Column{Kind: result.Timestamp, Ints: []int64{1234567}})
	add(types.UUID, result.Column{Kind: result.UUID, Bytes: [][]byte{make([]byte, 16)}})
	add(types.Bytea, result.Column{Kind: result.Bytea, Bytes: [][]byte{{1, 2}}})
	buf := make([]byte, 0, 4096)
	for format := range int16(2) {
		e, err := New(fields, []int16{format}, func() (*Settings, error) { return iso, nil })
		if err != nil {
			t.Fatal(err)
		}
		if err := e.Batch(b); err != nil {
			t.Fatal(err)
		}
		if n := testing.AllocsPerRun(100, func() { _, _ = e.AppendRow(buf, b, 0) }); n > 0 {
			t.Errorf("format %d: %v allocations for each row, want 0", format, n)
		}
	}
}

func TestHugeValuesAreStreamedInPieces(t *testing.T) {
	t.Parallel()
	value := bytes.Repeat([]byte("value "), huge)[:3*huge+1]
	b := &result.Batch{Len: 2, Columns: []result.Column{{Kind: result.Bytea, Bytes: [][]byte{value, {1}}},
		{Kind: result.Text, Bytes: [][]byte{[]byte("small"), value}}, {Kind: result.Text, Bytes: [][]byte{value, value}}}}
	fields := []result.Field{{TypeOID: types.Bytea}, {TypeOID: types.Text}, {TypeOID: types.Text}}
	for format := range int16(2) {
		e, err := New(fields, []int16{format}, func() (*Settings, error) { return iso, nil })
		if err == nil {
			err = e.Batch(b)
		}
		if err != nil {
			t.Fatal(err)
		}

		before := []byte("before")
		want, got, buf := slices.Clone(before), []byte(nil), before
		for i := range b.Len {
			if want, err = e.AppendRow(want, b, i); err != nil {
				t.Fatal(err)
			}
		}

		e.Apart = true
		for i := range b.Len {
			if buf, err = e.AppendRow(buf, b, i); err != nil || len(buf) > 1000 {
				t.Fatalf("AppendRow buffered %d bytes, %v, want at most 1000", len(buf), err)
			}
			if buf, err = e.Complete(buf, func(piece []byte) error {
				got = append(got, piece...)
				if len(piece) > 64<<10 {
					t.Errorf("a piece has %d bytes, want at most 64 KiB", len(piece))
				}
				return nil
			}); err != nil || len(buf) > 0 {
				t.Fatalf("Complete left %d bytes, %v, want none", len(buf), err)
			}
		}
		if !bytes.Equal(got, want) {
			t.Errorf("format %d: the %d streamed bytes differ from the %d buffered ones", format, len(got), len(want))
		}
	}
}

// BenchmarkRows writes a million rows of four columns: int4, text, numeric(12,2), timestamptz.
func BenchmarkRows(b *testing.B) {
	const n = 2048
	batch := &result.Batch{Len: n, Columns: []result.Column{{Kind: result.Int}, {Kind: result.Text}, {Kind: result.Decimal, Scale: 2}, {Kind: result.Timestamp}}}
	for i := range n {
		c := batch.Columns
		c[0].Ints = append(c[0].Ints, int64(i*1000))
		c[1].Bytes = append(c[1].Bytes, []byte("customer name"))
		c[2].Ints = append(c[2].Ints, int64(i*7919))
		c[3].Ints = append(c[3].Ints, int64(i)*3_600_123_456)
	}

	fields := []result.Field{{TypeOID: types.Int4}, {TypeOID: types.Text}, {TypeOID: types.Numeric}, {TypeOID: types.TimestampTZ}}
	for format, name := range []string{"text", "binary"} {
		b.Run(name, func(b *testing.B) {
			e, err := New(fields, []int16{int16(format)}, func() (*Settings, error) { return iso, nil })
			if err != nil {
				b.Fatal(err)
			}
			buf := make([]byte, 0, 1<<20)
			rows := 0
			for b.Loop() {
				_ = e.Batch(batch)
				buf = buf[:0]
				for i := range n {
					if buf, err = e.AppendRow(buf, batch, i); err != nil {
						b.Fatal(err)
					}
				}
				rows += n
			}
			b.ReportMetric(float64(rows)/b.Elapsed().Seconds(), "rows/s")
		})
	}
}
