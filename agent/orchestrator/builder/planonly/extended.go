package planonly

import (
	"cmp"
	"context"
	_ "embed" // for go:embed
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
)

var (
	//go:embed sql/casts.sql
	castsSQL string
	//go:embed sql/extended.sql
	fillExtendedSQL string
	//go:embed sql/clear_extended.sql
	clearExtendedSQL string
)

// Extended holds extended statistics on several columns. Expression statistics and MCV lists are not supported, because
// such a list stores values in the server's binary format.
type Extended struct {
	Schema       string   `json:"schema"`
	Name         string   `json:"name"`
	Inherited    bool     `json:"inherited,omitempty"`
	Numbers      []int    `json:"numbers"` // attribute numbers used in Distinct and Dependencies
	Columns      []string `json:"columns"`
	Distinct     string   `json:"distinct,omitempty"`     // such as {"1, 2": 30}
	Dependencies string   `json:"dependencies,omitempty"` // such as {"1 => 2": 1.000000}
}

// combination is one entry of extended statistics: the distinct count of a column group, or the degree to which its
// last column depends on the others.
type combination struct {
	columns []int
	value   float64
}

// combinations parses PostgreSQL's text format and returns the entries in a fixed order.
func combinations(text string) ([]combination, error) {
	if strings.HasPrefix(text, "[") {
		return combinationsOfArray(text)
	}
	var all map[string]float64
	if err := json.Unmarshal([]byte(cmp.Or(text, "{}")), &all); err != nil {
		return nil, fmt.Errorf("read extended statistics: %w", err)
	}
	var out []combination
	for key, value := range all {
		c := combination{value: value}
		if err := json.Unmarshal([]byte("["+strings.ReplaceAll(key, " => ", ", ")+"]"), &c.columns); err != nil {
			return nil, fmt.Errorf("read extended statistics: %w", err)
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b combination) int {
		return cmp.Or(len(a.columns)-len(b.columns), slices.Compare(a.columns, b.columns))
	})
	return out, nil
}

// combinationsOfArray parses the format of PostgreSQL 19 (statistics/statistics_format.h).
func combinationsOfArray(text string) ([]combination, error) {
	var items []struct {
		Attributes        []int
		Dependency        int // no column has the number 0
		NDistinct, Degree float64
	}
	if err := json.Unmarshal([]byte(text), &items); err != nil {
		return nil, fmt.Errorf("read extended statistics: %w", err)
	}

	var out []combination
	for _, item := range items {
		if item.Dependency == 0 {
			out = append(out, combination{item.Attributes, item.NDistinct})
		} else {
			out = append(out, combination{append(item.Attributes, item.Dependency), item.Degree})
		}
	}
	return out, nil
}

// Magic numbers of the two serialized formats (statistics/statistics.h). Dependencies store their column count in 16
// bits, not 32.
const (
	distinctMagic   = 0xA352BFA4
	dependencyMagic = 0xB4549A2C
)

// serialize serializes combinations in PostgreSQL's binary format, using this server's attribute numbers.
func serialize(magic uint32, all []combination, number map[int]int) []byte {
	if len(all) == 0 {
		return nil
	}
	le := binary.LittleEndian
	out := le.AppendUint32(le.AppendUint32(le.AppendUint32(nil, magic), 1), uint32(len(all)))
	for _, c := range all {
		out = le.AppendUint64(out, math.Float64bits(c.value))
		out = le.AppendUint16(out, uint16(len(c.columns)))
		if magic == distinctMagic {
			out = le.AppendUint16(out, 0)
		}
		for _, n := range c.columns {
			out = le.AppendUint16(out, uint16(int16(number[n])))
		}
	}
	return out
}

// project scales the distinct counts by the growth of the fastest-growing column. Dependencies are unchanged.
func (x Extended) project(now, then *Table, rows float64) Extended {
	all, err := combinations(x.Distinct)
	if err != nil || len(all) == 0 {
		return x
	}
	factor := 1.0
	for _, name := range x.Columns {
		a, b := now.Column(name), then.Column(name)
		if a != nil && b != nil && a.count(now.Size.Rows) > 0 {
			factor = math.Max(factor, b.count(then.Size.Rows)/a.count(now.Size.Rows))
		}
	}
	x.Distinct = "{" + quote.List(all, func(c combination) string {
		return fmt.Sprintf(`"%s": %.0f`, quote.List(c.columns, strconv.Itoa), math.Min(c.value*factor, rows))
	}) + "}"
	return x
}

func storeExtended(ctx context.Context, tx pgx.Tx, tables []Table) error {
	var out []Extended
	for _, t := range tables {
		for _, x := range t.Extended {
			row, err := x.serialized(ctx, tx, t)
			if err != nil {
				return fmt.Errorf("statistics %q: %w", x.Name, err)
			}
			out = append(out, row)
		}
	}
	if len(out) == 0 {
		return nil
	}

	fill := fillExtendedSQL
	if major(tx.Conn()) < 15 {
		fill = strings.NewReplacer(", stxdinherit", "", ", coalesce(r.inherited, false)", "").Replace(fill)
	}
	if _, err := tx.Exec(ctx, castsSQL); err != nil {
		return err
	}
	if err := execWithRows(ctx, tx, out, clearExtendedSQL, fill); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, "DROP CAST (bytea AS pg_ndistinct); DROP CAST (bytea AS pg_dependencies)")
	return err
}

// serialized returns x with its statistics as hexadecimal bytes. They use this server's attribute numbers, which differ
// from the primary's if columns were dropped there.
func (x Extended) serialized(ctx context.Context, tx pgx.Tx, t Table) (Extended, error) {
	relation, err := catalog.Values[uint32](ctx, tx, "SELECT coalesce(to_regclass($1)::oid, 0)",
		quote.Qualified(t.Schema, t.Name))
	if err != nil {
		return x, err
	}
	attributes, err := catalog.Attributes(ctx, tx, relation)
	if err != nil {
		return x, err
	}
	numbers := map[int]int{}
	for _, a := range attributes {
		if i := slices.Index(x.Columns, a.Name); i >= 0 && i < len(x.Numbers) {
			numbers[x.Numbers[i]] = a.Number
		}
	}
	distinct, distinctErr := combinations(x.Distinct)
	dependencies, dependenciesErr := combinations(x.Dependencies)
	x.Distinct = hex.EncodeToString(serialize(distinctMagic, distinct, numbers))
	x.Dependencies = hex.EncodeToString(serialize(dependencyMagic, dependencies, numbers))
	return x, errors.Join(distinctErr, dependenciesErr)
}
