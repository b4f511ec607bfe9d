// Package masking replaces personal data before it enters a predictive instance, so that no original value is ever
// written there: not in rows, planner statistics, query texts, workload parameters or the schema. Rules come from MASK
// COLUMN statements and from PostgreSQL Anonymizer labels. Masking preserves equality, inequality, lengths, formats and
// character classes, so keys, joins, check constraints, query plans and sizes remain valid.
//
// To plan an instance, call ReadSchema, ReadLabels, Merge and Make, and Plan.Suggest for the approvers. To build it,
// call New with a fresh key. Then use Masker.Store for rows, Definition for each entry of the schema dump, Mask for
// statistics and Statement for query texts.
//
// The package reads the catalog through its caller and opens no connections. It must not log or return original values.
package masking

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"foreshadow/pgwire/encode"
	"foreshadow/sql/sqlerr"
)

// Masker applies an approved plan with the key of one instance. It is safe for concurrent use.
type Masker struct {
	off            bool
	strict         bool
	ids            map[string]ColumnID
	tables         map[string]map[string]*Column // nil for columns without a decision
	names          map[string]*Column            // by unqualified name, for statements; nil if not masked
	words          map[string]bool               // words that occur in table and column names
	aliases        sync.Map                      // masked columns by their aliases in views
	workers        sync.Pool
	inverseWorkers sync.Pool
}

// domainPrefix marks a domain in Masker.tables, where it appears as a table with the single column "value".
const domainPrefix = "domain "

// New returns the masker of an instance. The same plan and key always produce the same values. Instances with different
// keys cannot be joined on masked values.
func New(plan Plan, key Key) (*Masker, error) {
	m := &Masker{off: plan.Mode == Off, strict: plan.Mode == Strict, tables: map[string]map[string]*Column{},
		names: map[string]*Column{}, words: map[string]bool{}, ids: plan.ids}
	m.workers.New = func() any { return newPermuter(key) }
	m.inverseWorkers.New = func() any {
		p := newPermuter(key)
		p.cipher.inverse = true
		return p
	}

	for _, t := range plan.Tables {
		columns := map[string]*Column{}
		for _, name := range t.Open {
			columns[name] = nil
		}

		for _, c := range t.Columns {
			if err := c.compile(); err != nil {
				return nil, err
			}
			columns[c.Name] = &c
			for _, domain := range c.Domains {
				if c.method != Keep {
					m.tables[domainPrefix+domain] = map[string]*Column{"value": &c}
				}
			}
		}

		for name, c := range columns {
			m.names[name] = cmp.Or(m.names[name], c.unlessKept()) // if the name is ambiguous, assume the masked column
			for _, w := range wordsOf(t.Relation + " " + name) {
				m.words[w] = true
			}
		}
		for _, relation := range append([]string{t.Relation}, t.Partitions...) {
			m.tables[relation] = columns
		}
	}
	return m, nil
}

func (m *Masker) worker() *permuter { return m.workers.Get().(*permuter) }

// unlessKept returns c, or nil if the column is not masked.
func (c *Column) unlessKept() *Column {
	if c == nil || c.method == Keep {
		return nil
	}
	return c
}

// column returns the decision for a column, or nil if the column is not masked.
func (m *Masker) column(relation, name string) (*Column, error) {
	if c, ok := m.tables[relation][name]; ok {
		return c.unlessKept(), nil
	}
	return nil, unplanned(relation, name)
}

// unplanned returns the error for a column that was different or absent when the plan was made.
func unplanned(relation, name string) error {
	e := sqlerr.New(sqlerr.ObjectNotInState, "column \"%s\" of relation \"%s\" is not in the masking plan",
		name, relation).
		WithDetail("The column was added, renamed or changed in type between the time of the rows and the time of the plan.").
		WithHint("Propose the instance again, for a time at which the table had its current definition.")
	e.Schema, e.Table, _ = strings.Cut(relation, ".")
	e.Column = name
	return e
}

// Mask masks a value from planner statistics, in PostgreSQL's text format. The value is a column value or a part of
// one, such as an array element. The result matches the masked rows, and is empty if the column is set to NULL. A value
// of an unknown column is masked as text.
func (m *Masker) Mask(relation, column, value string) string {
	if m.off {
		return value
	}
	p := m.worker()
	defer m.workers.Put(p)
	c, err := m.column(relation, column)
	switch {
	case err != nil:
		return string(p.text(nil, []byte(value)))
	case c == nil:
		return value
	case c.method == Paths: // index statistics do not identify the JSON member
		return string(p.document(nil, []byte(value), nil))
	}
	return string(c.part(p, []byte(value)))
}

// Unmask returns the original of a masked value, so that the source can be queried for rows related to those in an
// instance. It returns false if the method is not reversible.
func (m *Masker) Unmask(relation, column, value string) (string, bool) {
	if !m.Masked(relation, column) {
		return value, true
	}
	c, err := m.column(relation, column)
	if err != nil || !c.keepsForm() {
		return "", false
	}
	p := m.inverseWorkers.Get().(*permuter)
	defer m.inverseWorkers.Put(p)
	original := string(c.mask(p, nil, []byte(value)))
	return original, m.Mask(relation, column, original) == value
}

// Masked reports whether the values of a column are changed.
func (m *Masker) Masked(relation, column string) bool {
	c, err := m.column(relation, column)
	return !m.off && (c != nil || err != nil)
}

// valuePrefixes lists the possible first characters of a complete value, for families whose values have parts.
var valuePrefixes = map[family]string{documents: "{[", lexemes: "'", pairs: `"`}

// part masks a value or an isolated part of one: an array element, a lexeme or a JSON member.
func (c *Column) part(p *permuter, v []byte) []byte {
	begins, composed := valuePrefixes[c.family]
	if c.array {
		begins, composed = "{[", true
	}
	switch {
	case !composed || len(v) == 0 || c.method == Null || c.method == Constant || strings.IndexByte(begins, v[0]) >= 0:
		return c.mask(p, nil, v)
	case c.array:
		return c.element(p, nil, v)
	case c.family == documents:
		return p.document(nil, v, nil)
	}
	return p.text(nil, v)
}

func (c *Column) mask(p *permuter, dst, v []byte) []byte {
	switch c.method {
	case Null:
		return dst
	case Constant:
		return append(dst, c.arguments[0]...)
	}
	if c.array {
		return maskArray(dst, v, func(dst, v []byte) []byte { return c.element(p, dst, v) })
	}
	return c.element(p, dst, v)
}

func (c *Column) element(p *permuter, dst, v []byte) []byte {
	switch {
	case len(v) == 0:
		return dst
	case c.method == Name: // word by word, so that a full name matches its first and last names
		return p.parts(dst, v, ' ')
	case c.method == Digits && c.family == textual && count(v).letters+count(v).others > 0:
		return p.characters(dst, v, true)
	case c.method == Hash:
		return c.hash(p, dst, v)
	case c.method == Noise:
		return c.noise(p, dst, v)
	case c.method == Paths:
		return p.document(dst, v, c.arguments)
	case c.method == Except:
		return c.except(p, dst, v)
	case c.family == records:
		return c.record(p, dst, v)
	}
	return p.value(c.family, c.floatSize(), dst, v)
}

func (c *Column) floatSize() int {
	if c.Type == "float4" || c.Type == "_float4" {
		return 32
	}
	return 64
}

// except masks a text unless the rule lists it. If the result is a listed value, it is masked again to avoid a
// collision.
func (c *Column) except(p *permuter, dst, v []byte) []byte {
	listed := func(v []byte) bool { return slices.Contains(c.arguments, string(bytes.TrimRight(v, " "))) }
	if !listed(v) {
		v = p.text(nil, v)
		for n := 0; n < len(c.arguments) && listed(v); n++ {
			v = p.text(nil, v)
		}
	}
	return append(dst, v...)
}

// hash returns 32 hexadecimal digits, truncated to the column's length limit and formatted for its type.
func (c *Column) hash(p *permuter, dst, v []byte) []byte {
	if c.family == textual { // char(n) ignores trailing spaces, and citext ignores case
		v = bytes.TrimRight(v, " ")
		if strings.HasSuffix(c.Type, "citext") {
			v = bytes.ToLower(v)
		}
	}
	if c.family == blobs {
		dst = append(dst, `\x`...)
	}
	if c.Type == "uuid" {
		return encode.AppendUUID(dst, p.cipher.hash(v)[:16])
	}
	digest := hex.AppendEncode(nil, p.cipher.hash(v)[:cmp.Or(hardwareBytes[c.Type], 16)])
	if c.Limit > 0 {
		digest = digest[:min(c.Limit, len(digest))]
	}
	return append(dst, digest...)
}

var (
	hardwareBytes = map[string]int{"macaddr": 6, "macaddr8": 8}
	maxByType     = map[string]float64{"int2": math.MaxInt16, "int4": math.MaxInt32, "int8": math.MaxInt64}
)

// noise changes a number by at most the rule's ratio, and a time by at most its interval. A number that would gain
// digits or overflow its type is decreased instead.
func (c *Column) noise(p *permuter, dst, v []byte) []byte {
	amount, _ := parseNoise(c.arguments[0])
	at := p.cipher.fraction(v)
	if c.family == days || c.family == moments {
		return p.shift(dst, v, int64(at*amount.seconds))
	}
	x, err := strconv.ParseFloat(string(v), 64)
	if err != nil || math.IsNaN(x) || math.IsInf(x, 0) {
		return p.special(dst, v)
	}
	_, fraction, _ := bytes.Cut(v, []byte("."))
	if c.family == floats {
		return strconv.AppendFloat(dst, x*(1+at*amount.share), 'g', precision(64), 64)
	}
	out := strconv.AppendFloat(nil, x*(1+at*amount.share), 'f', len(fraction), 64)
	if most, ok := maxByType[c.Type]; len(out) > len(v) || ok && math.Abs(x*(1+at*amount.share)) >= most {
		out = strconv.AppendFloat(nil, x*(1-math.Abs(at)*amount.share), 'f', len(fraction), 64)
	}
	return append(dst, out...)
}

// shift shifts a date or a timestamp. Dates move by whole days, and infinite values are unchanged.
func (p *permuter) shift(dst, v []byte, seconds int64) []byte {
	for _, layout := range []string{time.DateTime, time.DateOnly} {
		if t, err := time.Parse(layout, string(v[:min(len(layout), len(v))])); err == nil && len(v) >= len(layout) {
			dst = t.Add(time.Duration(seconds)*time.Second).AppendFormat(dst, layout)
			return append(dst, v[len(layout):]...)
		}
	}
	return p.special(dst, v)
}
