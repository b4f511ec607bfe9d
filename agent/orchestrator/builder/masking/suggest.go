package masking

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/result"
)

// Suggestion is a column without a rule that seems to hold personal data. It contains counts but no values.
type Suggestion struct {
	Relation string `json:"relation"`
	Column   string `json:"column"`
	Looks    string `json:"looks"`    // the apparent kind of data, such as email
	Evidence string `json:"evidence"` // such as "its name; 98 of 100 values"
	Rule     string `json:"rule"`     // the statement that would mask it
	Mask     Rule   `json:"-"`        // the same, parsed

	inValues bool // the values match, not only the name
}

// textDetectors lists the kinds of personal data, each with patterns for column names and values and a masking method.
// Without a matching name, a fifth of the values that candidate selects must match; nil selects all values. One email address is
// therefore sufficient, while a few random tokens that have the check digits of an IBAN by chance are not.
var textDetectors = []struct {
	what      string
	name      *regexp.Regexp
	value     func(v []byte) bool
	candidate func(v []byte) bool
	method    Method
	textual   bool
}{
	{"email", regexp.MustCompile(`e?mail`), emailInText.Match, emailInText.Match, Email, true},
	{"iban", regexp.MustCompile(`iban|bank_?acc|account_?n(o|um)`), func(v []byte) bool { return formOf(v) == iban },
		startsLikeIBAN, Text, true},
	{"card", regexp.MustCompile(`card_?n|cc_?num|(^|_)pan$`), isCard, nil, Digits, true},
	{"ip address", regexp.MustCompile(`(^|_)ip(_?addr\w*)?$|remote_?(addr|host)|client_?addr`),
		func(v []byte) bool { f := formOf(v); return f == ip4 || f == ip6 }, nil, Default, true},
	{"phone", regexp.MustCompile(`phone|mobile|(^|_)(tel|fax|cell)(_|$)|msisdn`),
		regexp.MustCompile(`^(\+|00?)[1-9][\d ()/.-]{6,18}$`).Match, nil, Digits, true},
	{"birth date", birthDate, nil, nil, Default, false},
	{"identity number", regexp.MustCompile(`(^|_)ssn|social_?sec|tax_?(id|no|num)|passport|national_?id|licen[cs]e_?no`),
		nil, nil, Default, false},
	{"secret", regexp.MustCompile(`passw|secret|token|api_?key|private_?key`), nil, nil, Hash, true},
	{"address", regexp.MustCompile(`address|street|city|(^|_)zip|post(al)?_?code|latitude|longitude`),
		nil, nil, Default, false},
	{"name", regexp.MustCompile(`(first|last|full|sur|middle|given|family|maiden|nick|user|display|` +
		`customer|contact|person)_?name$`),
		regexp.MustCompile(`^\p{Lu}\p{Ll}+( \p{Lu}[\p{L}.]*)? \p{Lu}[\p{L}'-]+$`).Match, nil, Name, true},
}

var emailInText = regexp.MustCompile(`[\w.+-]+@[\w-]+\.\w+`)

func isCard(v []byte) bool {
	digits := strings.ReplaceAll(strings.ReplaceAll(string(v), " ", ""), "-", "")
	x, err := strconv.ParseUint(digits, 10, 64)
	return err == nil && len(digits) >= 13 && len(digits) <= 16 && x > 0 && x%10 == luhn(x/10)
}

// Suggest inspects the first rows of each table for columns that seem personal and have no decision. A column
// that the relations lack is judged by its name and type.
func (p Plan) Suggest(ctx context.Context, store Store, relations []change.Relation) (out []Suggestion, err error) {
	err = p.sample(ctx, store, relations, func(t Table, name string, values columnSample) {
		s, ok := detect(name, t.types[name], values)
		isCode := !s.inValues && codeName.MatchString(snakeCase(name)) // such as token_type
		if ok && !isCode {
			schema, table, _ := strings.Cut(t.Relation, ".")
			s.Relation, s.Column = t.Relation, name
			s.Mask = Rule{Schema: schema, Table: table, Column: name, Method: Method(s.Rule)}
			s.Rule = s.Mask.String()
			out = append(out, s)
		}
	})
	return out, err
}

// A table is judged by its first rows, up to these limits.
const (
	sampleRows  = 1000
	sampleBytes = 16 << 20
)

// columnSample holds the values of a column in the first rows of its table, as text, without NULL and empty strings.
type columnSample struct {
	rows   int
	text   bool // the column has rows and stores text
	values [][]byte
}

// sample passes a sample of each column without a decision to visit. It reads the current rows, because an earlier
// state lacks the tables and columns that a deployment has just added.
func (p Plan) sample(ctx context.Context, store Store, relations []change.Relation,
	visit func(t Table, column string, c columnSample)) error {
	oids := map[string]uint32{}
	for _, r := range relations {
		oids[r.Schema+"."+r.Name] = r.OID
	}

	for _, t := range p.Tables {
		s := tableSample{open: t.Open, columns: map[string]*columnSample{}}
		for _, name := range append([]string{t.Relation}, t.Partitions...) {
			oid, hasRows := oids[name]
			if !hasRows || len(t.Open) == 0 || s.full() {
				continue
			}
			if err := s.read(ctx, store, oid); err != nil {
				return fmt.Errorf("sample rows of %s: %w", t.Relation, err)
			}
		}
		for _, name := range t.Open {
			visit(t, name, *cmp.Or(s.columns[name], &columnSample{}))
		}
	}
	return nil
}

// tableSample collects rows across batches and partitions: the first batch may hold only a recently changed row.
type tableSample struct {
	open        []string
	columns     map[string]*columnSample
	rows, bytes int
}

func (s *tableSample) full() bool { return s.rows >= sampleRows || s.bytes >= sampleBytes }

func (s *tableSample) read(ctx context.Context, store Store, oid uint32) error {
	rows, err := store.Rows(ctx, oid, 0)
	if err != nil {
		return err
	}
	defer rows.Close()

	targets := map[int]*columnSample{}
	for i, f := range rows.Fields() {
		if slices.Contains(s.open, f.Name) {
			s.columns[f.Name] = cmp.Or(s.columns[f.Name], &columnSample{})
			targets[i] = s.columns[f.Name]
		}
	}

	for batch, err := range result.Batches(ctx, rows) {
		if err != nil {
			return err
		}
		for row := range batch.Len {
			for i, c := range targets {
				s.bytes += c.add(&batch.Columns[i], row)
			}
			s.rows++
			if s.full() {
				return nil
			}
		}
	}
	return nil
}

// add takes one row and returns the size of what it stored.
func (c *columnSample) add(from *result.Column, row int) int {
	c.rows, c.text = c.rows+1, from.Kind == result.Text
	var value []byte
	switch {
	case from.Null(row), from.Kind == result.Bytea:
	case c.text:
		value = slices.Clone(from.Bytes[row])
	default:
		value, _ = appendValue(nil, from, row) // no pattern applies to a kind without a text form
	}
	if len(value) > 0 {
		c.values = append(c.values, value)
	}
	return len(value)
}

// count returns the number of values that match.
func (c columnSample) count(match func([]byte) bool) (n int) {
	for _, v := range c.values {
		if match(v) {
			n++
		}
	}
	return n
}

// measure matches the names of columns that hold long numbers other than phone numbers.
var measure = regexp.MustCompile(`(^|_)(id|key|at|time|ms|bytes|size|count|total|amount|cents|hash|version)$`)

func detectTyped(name, typeName string, c columnSample) (Suggestion, bool) {
	f, _ := familyOf(typeName)
	if what := personal(name, typeName); what != "" && (f == hardware || f == shapes) {
		return Suggestion{Looks: what, Evidence: "its type"}, true
	} else if what != "" {
		return Suggestion{Looks: what, Evidence: "its name"}, true
	}
	for _, l := range typedDetectors {
		if l.value == nil || !slices.Contains(l.families, f) || measure.MatchString(snakeCase(name)) {
			continue
		}
		if values, matches := len(c.values), c.count(l.value.Match); matches*3 > values*2 {
			return Suggestion{Looks: l.what, Evidence: fmt.Sprintf("%d of %d values", matches, values), inValues: true}, true
		}
	}
	return Suggestion{}, false
}

// detect returns the first kind of personal data that matches a column's name or values.
func detect(name, typeName string, c columnSample) (Suggestion, bool) {
	if !textLike(typeName) {
		return detectTyped(name, typeName, c)
	}
	for _, l := range textDetectors {
		named := l.name.MatchString(strings.ToLower(name)) && (c.text || !l.textual || c.rows == 0)
		values, matches := len(c.values), 0
		if c.text && l.value != nil {
			matches = c.count(l.value)
		}
		candidates := values
		if matches > 0 && l.candidate != nil {
			candidates = c.count(l.candidate)
		}
		if !named && (matches == 0 || matches*5 < candidates) {
			continue
		}

		var evidence []string
		if named {
			evidence = append(evidence, "its name")
		}
		if matches > 0 {
			evidence = append(evidence, fmt.Sprintf("%d of %d values", matches, values))
		}

		method := l.method
		if f, _ := familyOf(typeName); !c.text || f != textual && typeName != "" {
			method = Default
		}
		return Suggestion{Looks: l.what, Evidence: strings.Join(evidence, "; "), Rule: string(method), inValues: matches > 0}, true
	}
	return Suggestion{}, false
}
