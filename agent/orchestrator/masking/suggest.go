package masking

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/result"
)

// Suggestion is a column without a rule that seems to hold personal data. It contains counts but no values.
type Suggestion struct {
	Relation string `json:"relation"`
	Column   string `json:"column"`
	Looks    string `json:"looks"`    // the apparent kind of data, such as email
	Evidence string `json:"evidence"` // such as "its name; 98 of 100 values"
	Rule     string `json:"rule"`     // the statement that would mask it

	inValues bool // the values match, not only the name
}

// textDetectors lists the kinds of personal data, each with patterns for column names and values and a masking method.
// For a strong pattern, one matching value is sufficient.
var textDetectors = []struct {
	what    string
	name    *regexp.Regexp
	value   func(v []byte) bool
	strong  bool
	method  Method
	textual bool
}{
	{"email", regexp.MustCompile(`e?mail`), regexp.MustCompile(`[\w.+-]+@[\w-]+\.\w+`).Match, true, Email, true},
	{"iban", regexp.MustCompile(`iban|bank_?acc|account_?n(o|um)`), func(v []byte) bool { return formOf(v) == iban }, true,
		Text, true},
	{"card", regexp.MustCompile(`card_?n|cc_?num|(^|_)pan$`), isCard, false, Digits, true},
	{"ip address", regexp.MustCompile(`(^|_)ip(_?addr\w*)?$|remote_?(addr|host)|client_?addr`),
		func(v []byte) bool { f := formOf(v); return f == ip4 || f == ip6 }, false, Default, true},
	{"phone", regexp.MustCompile(`phone|mobile|(^|_)(tel|fax|cell)(_|$)|msisdn`),
		regexp.MustCompile(`^(\+|00?)[1-9][\d ()/.-]{6,18}$`).Match, false, Digits, true},
	{"birth date", birthDate, nil, false, Default, false},
	{"identity number", regexp.MustCompile(`(^|_)ssn|social_?sec|tax_?(id|no|num)|passport|national_?id|licen[cs]e_?no`),
		nil, false, Default, false},
	{"secret", regexp.MustCompile(`passw|secret|token|api_?key|private_?key`), nil, false, Hash, true},
	{"address", regexp.MustCompile(`address|street|city|(^|_)zip|post(al)?_?code|latitude|longitude`),
		nil, false, Default, false},
	{"name", regexp.MustCompile(`(first|last|full|sur|middle|given|family|maiden|nick|user|display|` +
		`customer|contact|person)_?name$`),
		regexp.MustCompile(`^\p{Lu}\p{Ll}+( \p{Lu}[\p{L}.]*)? \p{Lu}[\p{L}'-]+$`).Match, false, Name, true},
}

func isCard(v []byte) bool {
	x, n := uint64(0), 0
	for _, b := range v {
		if b >= '0' && b <= '9' {
			x, n = x*10+uint64(b-'0'), n+1
		} else if b != ' ' && b != '-' {
			return false
		}
	}
	return n >= 13 && n <= 16 && x > 0 && x%10 == luhn(x/10)
}

// Suggest inspects the first rows of each table for columns that seem personal and have no decision. The result is
// advice for approvers. It is not part of the plan, because it depends on the rows.
func (p Plan) Suggest(ctx context.Context, store Store, relations []change.Relation,
	asOf history.LSN) (out []Suggestion, err error) {
	err = p.sample(ctx, store, relations, asOf, func(t Table, name string, values *result.Column, n int) {
		if s, ok := detect(name, t.types[name], values, n); ok {
			schema, table, _ := strings.Cut(t.Relation, ".")
			s.Relation, s.Column = t.Relation, name
			s.Rule = Rule{Schema: schema, Table: table, Column: name, Method: Method(s.Rule)}.String()
			out = append(out, s)
		}
	})
	return out, err
}

type visitor func(t Table, column string, values *result.Column, n int)

func (p Plan) sample(ctx context.Context, store Store, relations []change.Relation, asOf history.LSN, visit visitor) error {
	for _, t := range p.Tables {
		i := slices.IndexFunc(relations, func(r change.Relation) bool {
			name := r.Schema + "." + r.Name
			return name == t.Relation || slices.Contains(t.Partitions, name)
		})
		if i < 0 || len(t.Open) == 0 {
			continue
		}
		if err := t.sample(ctx, store, relations[i].OID, asOf, visit); err != nil {
			return fmt.Errorf("sample rows of %s: %w", t.Relation, err)
		}
	}
	return nil
}

func (t Table) sample(ctx context.Context, store Store, oid uint32, asOf history.LSN, visit visitor) error {
	rows, err := store.Rows(ctx, oid, asOf)
	if err != nil {
		return err
	}
	defer rows.Close()
	batch, err := rows.Next(ctx)
	switch {
	case errors.Is(err, io.EOF):
		batch = &result.Batch{Columns: make([]result.Column, len(rows.Fields()))}
	case err != nil:
		return err
	}
	for i, f := range rows.Fields() {
		if slices.Contains(t.Open, f.Name) {
			visit(t, f.Name, &batch.Columns[i], min(batch.Len, 1000))
		}
	}
	return nil
}

// measure matches the names of columns that hold long numbers other than phone numbers.
var measure = regexp.MustCompile(`(^|_)(id|key|at|time|ms|bytes|size|count|total|amount|cents|hash|version)$`)

func detectTyped(name, typeName string, c *result.Column, n int) (Suggestion, bool) {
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
		values, matches := 0, 0
		for i := range n {
			if c.Null(i) {
				continue
			}
			values++
			if v, err := appendValue(nil, c, i); err == nil && l.value.Match(v) {
				matches++
			}
		}
		if matches*3 > values*2 {
			return Suggestion{Looks: l.what, Evidence: fmt.Sprintf("%d of %d values", matches, values), inValues: true}, true
		}
	}
	return Suggestion{}, false
}

// detect returns the first kind of personal data that matches a column's name or values.
func detect(name, typeName string, c *result.Column, n int) (Suggestion, bool) {
	if !textLike(typeName) {
		return detectTyped(name, typeName, c, n)
	}
	text := c.Kind == result.Text && c.Bytes != nil
	for _, l := range textDetectors {
		named := l.name.MatchString(strings.ToLower(name)) && (text || !l.textual || n == 0)
		values, matches := 0, 0
		for i := 0; text && i < n; i++ {
			if c.Null(i) || len(c.Bytes[i]) == 0 {
				continue
			}
			if values++; l.value != nil && l.value(c.Bytes[i]) {
				matches++
			}
		}
		if !named && (matches == 0 || !l.strong && matches*5 < values) {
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
		if f, _ := familyOf(typeName); !text || f != textual && typeName != "" {
			method = Default
		}
		return Suggestion{Looks: l.what, Evidence: strings.Join(evidence, "; "), Rule: string(method), inValues: matches > 0}, true
	}
	return Suggestion{}, false
}
