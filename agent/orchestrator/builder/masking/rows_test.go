package masking

import (
	"context"
	"io"
	"math"
	"math/big"
	"strconv"
	"syscall"
	"testing"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// memoryStore has one table of one batch, which is read as often as asked for.
type memoryStore struct {
	fields []result.Field
	batch  result.Batch
	times  int
}

func (s memoryStore) Rows(context.Context, uint32, history.LSN) (result.Rows, error) {
	return &memoryRows{memoryStore: s}, nil
}

type memoryRows struct {
	memoryStore
	read int
}

func (r *memoryRows) Fields() []result.Field { return r.fields }
func (r *memoryRows) Tag() string            { return "" }
func (r *memoryRows) Close() error           { return nil }
func (r *memoryRows) Next(context.Context) (*result.Batch, error) {
	if r.read == r.times {
		return nil, io.EOF
	}
	r.read++
	return &r.batch, nil
}

// kinds are values as batches carry them, with their types and their texts. The last value of each is NULL.
var kinds = []struct {
	typ    string
	column result.Column
	texts  []string
}{
	{"text", result.Column{Kind: result.Text, Bytes: [][]byte{[]byte("alice@example.org"), []byte("")}},
		[]string{"alice@example.org", ""}},
	{"int4", result.Column{Kind: result.Int, Ints: []int64{0, -70000}}, []string{"0", "-70000"}},
	{"float8", result.Column{Kind: result.Float, Floats: []float64{1.5, 0.1}}, []string{"1.5", "0.1"}},
	{"numeric", result.Column{Kind: result.Decimal, Scale: 2, Ints: []int64{1250, -5}}, []string{"12.50", "-0.05"}},
	{"numeric", result.Column{Kind: result.Decimal, Ints: []int64{1250, -5}}, []string{"1250", "-5"}},
	{"numeric", result.Column{Kind: result.Decimal, Scale: 1, Bigs: []*big.Int{big.NewInt(1255), big.NewInt(-5)}},
		[]string{"125.5", "-0.5"}},
	{"bytea", result.Column{Kind: result.Bytea, Bytes: [][]byte{{1, 2, 3}, {}}}, []string{`\x010203`, `\x`}},
	{"date", result.Column{Kind: result.Date, Ints: []int64{59, math.MaxInt64}}, []string{"2000-02-29", "infinity"}},
	{"timestamp", result.Column{Kind: result.Timestamp, Ints: []int64{3_600_250_000, -1_000_000}},
		[]string{"2000-01-01 01:00:00.25", "1999-12-31 23:59:59"}},
	{"uuid", result.Column{Kind: result.UUID, Bytes: [][]byte{[]byte("0123456789abcdef"), []byte("0000000000000000")}},
		[]string{"30313233-3435-3637-3839-616263646566", "30303030-3030-3030-3030-303030303030"}},
}

func TestBatchValuesAreMaskedLikeTheirText(t *testing.T) {
	t.Parallel()
	for _, k := range kinds {
		for _, using := range []string{"default", "null", "noise 0.1", "noise '3 days'", "hash", "constant"} {
			c := Column{Name: "c", Type: k.typ, Using: using}
			switch f, _ := familyOf(k.typ); {
			case using == "constant":
				c.Using = "constant '" + k.texts[0] + "'"
			case using == "hash" && f != textual && f != uuids && f != blobs,
				using == "noise 0.1" && f != integers && f != floats && f != numerics,
				using == "noise '3 days'" && f != days && f != moments:
				continue
			}

			plan := Plan{Tables: []Table{{Relation: "public.t", Columns: []Column{c}}}}
			m, err := New(plan, key)
			if err != nil {
				t.Fatal(err)
			}
			k.column.Nulls = []bool{false, false, true}
			column := k.column // with a value below the NULL that must not matter
			column.Ints, column.Floats = append(column.Ints, column.Ints...), append(column.Floats, column.Floats...)
			column.Bytes, column.Bigs = append(column.Bytes, column.Bytes...), append(column.Bigs, column.Bigs...)
			store := m.Store(memoryStore{fields: []result.Field{{Name: "c"}}, times: 2,
				batch: result.Batch{Len: 3, Columns: []result.Column{column}}}, []change.Relation{{OID: 1, Schema: "public",
				Name: "t"}})
			rows, err := store.Rows(t.Context(), 1, 0)
			if err != nil {
				t.Fatal(err)
			}

			for range 2 {
				b, err := rows.Next(t.Context())
				if err != nil {
					t.Fatalf("%s %s: %v", k.typ, using, err)
				}
				if !b.Columns[0].Null(2) || b.Columns[0].Kind != k.column.Kind {
					t.Errorf("%s %s: NULL or kind is lost", k.typ, using)
				}
				for i, text := range k.texts {
					want := m.Mask("public.t", "c", text)
					if b.Columns[0].Null(i) != (using == "null") {
						t.Errorf("%s %s: masked %s is NULL = %t, want the opposite",
							k.typ, using, text, b.Columns[0].Null(i))
					} else if using == "null" {
						continue
					} else if got := textOf(t, &b.Columns[0], i); got != want {
						t.Errorf("%s %s: %s became %s in a batch, %s by itself", k.typ, using, text, got, want)
					}
				}
			}
			rows.Close()
		}
	}
}

func TestNoiseStaysWithinTheType(t *testing.T) {
	t.Parallel()
	for typ, size := range map[string]int{"int2": 16, "int4": 32} {
		plan := Plan{Tables: []Table{{Relation: "public.t", Columns: []Column{{Name: "c", Type: typ, Using: "noise 0.3"}}}}}
		m, err := New(plan, key)
		if err != nil {
			t.Fatal(err)
		}
		for i := range 100 {
			v := strconv.Itoa(1<<(size-1) - 1 - i)
			if masked := m.Mask("public.t", "c", v); masked == v {
				t.Errorf("%s is unchanged, want noise", v)
			} else if _, err := strconv.ParseInt(masked, 10, size); err != nil {
				t.Errorf("%s %s: %v", typ, v, err)
			}
		}
	}
}

func textOf(t *testing.T, c *result.Column, i int) string {
	if c.Kind == result.Text {
		return string(c.Bytes[i])
	}
	v, err := appendValue(nil, c, i)
	if err != nil {
		t.Error(err)
	}
	return string(v)
}

func TestColumnsOutsideThePlanAreRefused(t *testing.T) {
	t.Parallel()
	m, err := New(Plan{Tables: []Table{{Relation: "public.t", Open: []string{"a"}}}}, key)
	if err != nil {
		t.Fatal(err)
	}
	store := m.Store(memoryStore{fields: []result.Field{{Name: "a"}, {Name: "b"}}},
		[]change.Relation{{OID: 1, Schema: "public", Name: "t"}})
	if _, err := store.Rows(t.Context(), 1, 0); sqlerr.From(err).Column != "b" ||
		sqlerr.Code(err) != sqlerr.ObjectNotInState {
		t.Errorf("an unknown column: %v, want SQLSTATE 55000 for column b", err)
	}
	strict, _ := New(Plan{Mode: Strict, Tables: []Table{{Relation: "public.t", Open: []string{"a"}}}}, key)
	store = strict.Store(memoryStore{fields: []result.Field{{Name: "a", TypeOID: types.Text}}},
		[]change.Relation{{OID: 1, Schema: "public", Name: "t"}})
	if _, err := store.Rows(t.Context(), 1, 0); sqlerr.From(err).Column != "a" {
		t.Errorf("a number that was a text: %v, want an error for column a", err)
	}
	if _, err := store.Rows(t.Context(), 2, 0); sqlerr.Code(err) != sqlerr.UndefinedTable {
		t.Errorf("an unknown table: %v, want SQLSTATE %q", err, sqlerr.UndefinedTable)
	}
}

// BenchmarkRows reads rows of eight columns, of which none, two or five are masked. Processor time counts, since tests
// share the machine.
func BenchmarkRows(b *testing.B) {
	const n = 2048
	names := []string{"int8", "text", "text", "varchar", "timestamptz", "numeric", "text", "int4"}
	store := memoryStore{times: 1, batch: result.Batch{Len: n, Columns: make([]result.Column, len(names))}}
	for i := range n {
		for j, v := range []string{"", "Alice Smith-" + strconv.Itoa(i), "alice" + strconv.Itoa(i) + "@example.org",
			"+49 170 " + strconv.Itoa(1000000+i), "", "",
			"12 Long Street, Springfield " + strconv.Itoa(i), ""} {
			c := &store.batch.Columns[j]
			if v == "" {
				c.Kind, c.Ints = result.Int, append(c.Ints, int64(i))
				continue
			}
			c.Bytes = append(c.Bytes, []byte(v))
		}
	}

	for i := range names {
		store.fields = append(store.fields, result.Field{Name: strconv.Itoa(i)})
	}
	for name, masked := range map[string][]int{"none": nil, "two": {1, 2}, "five": {1, 2, 3, 6, 7}} {
		b.Run(name, func(b *testing.B) {
			table := Table{Relation: "public.t"}
			for i, typ := range names {
				table.Open = append(table.Open, strconv.Itoa(i))
				for _, j := range masked {
					if i == j {
						table.Columns = append(table.Columns, Column{Name: strconv.Itoa(i), Type: typ, Using: "default"})
					}
				}
			}

			m, err := New(Plan{Tables: []Table{table}}, key)
			if err != nil {
				b.Fatal(err)
			}

			wrapped := m.Store(store, []change.Relation{{OID: 1, Schema: "public", Name: "t"}})
			var from, to syscall.Rusage
			_ = syscall.Getrusage(syscall.RUSAGE_SELF, &from)
			for b.Loop() {
				rows, err := wrapped.Rows(b.Context(), 1, 0)
				if err != nil {
					b.Fatal(err)
				}
				for err == nil {
					_, err = rows.Next(b.Context())
				}
				rows.Close()
			}
			_ = syscall.Getrusage(syscall.RUSAGE_SELF, &to)
			b.ReportMetric(float64(n*b.N)/(float64(to.Utime.Nano()-from.Utime.Nano())/1e9), "rows/cpu-s")
		})
	}
}
