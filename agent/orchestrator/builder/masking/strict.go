package masking

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/ledger"
)

// typedDetector detects one kind of personal data in non-text types. If name is nil, the type alone is sufficient.
type typedDetector struct {
	what     string
	families []family
	name     *regexp.Regexp // matches the column name in snake case
	value    *regexp.Regexp // for suggestions only: plans must not depend on rows
}

func lastWords(words string) *regexp.Regexp {
	return regexp.MustCompile(`(^|_)(` + words + `)(_?(no|nr|num|numbers?))?s?_?\d?$`)
}

var typedDetectors = []typedDetector{
	{"hardware address", []family{hardware}, nil, nil},
	{"location", []family{shapes}, nil, nil},
	{"location", []family{numerics, floats}, lastWords(`lat|latitude|lng|lon|longitude`), nil},
	{"phone", []family{integers, numerics}, lastWords(`(tele|cell|mobile|home|work)?phone|mobile|cell_n(o|umber)|tel|` +
		`fax|msisdn|whatsapp|contact_n(o|umber)|imei|imsi`), regexp.MustCompile(`^([3-9]\d{9}|\d{11,12})$`)},
	{"card", []family{integers, numerics}, lastWords(`(card|cc|account)_?(no|num|number)|credit_?card|pan|iban`), nil},
	{"identity number", []family{integers, numerics},
		lastWords(`ssn|social_security|passport|(tax|national)_?(id|no|number)|licen[cs]e_(no|number)`), nil},
	{"address", []family{integers, numerics}, lastWords(`zip|zip_?code|post(al)?_?code`), nil},
	{"birth date", []family{days}, birthDate, regexp.MustCompile(`^19\d\d-`)},
	{"birth date", []family{moments}, birthDate, nil},
	{"birth date", []family{integers}, lastWords(`birth_?(date|day|year)|(date|year)_of_birth|dob`), nil},
}

var (
	birthDate = regexp.MustCompile(`birth|(^|_)(dob|born|bday)(_|$)`)
	camelHump = regexp.MustCompile(`([a-z\d])([A-Z])`)
)

func snakeCase(name string) string {
	return strings.ToLower(camelHump.ReplaceAllString(name, "${1}_$2"))
}

// personal returns the kind of personal data that a non-text column's name and type indicate, or "".
func personal(name, typeName string) string {
	f, _ := familyOf(typeName)
	for _, l := range typedDetectors {
		if slices.Contains(l.families, f) && (l.name == nil || l.name.MatchString(snakeCase(name))) {
			return l.what
		}
	}
	return ""
}

// sensitive reports whether strict mode masks a column or composite field that has no rule.
func (p *planner) sensitive(c catalog.Column) bool {
	if composite, _ := p.composite(typeName(c)); composite != nil {
		return slices.ContainsFunc(composite.Columns, p.sensitive)
	}
	return textLike(typeName(c)) || personal(c.Name, typeName(c)) != ""
}

// maskedWhenStrict is like sensitive, but exempts foreign keys such as tax_id, which are not identity numbers.
func (p *planner) maskedWhenStrict(c *columnState) bool {
	reference := strings.HasPrefix(c.link, "foreign key") && strings.HasSuffix(c.info.Name, "_id")
	return p.sensitive(c.info) && (textLike(typeName(c.info)) || !reference)
}

// inLedger reports whether a column belongs to a migration history table. If it were masked, the application would
// consider all migrations pending.
func inLedger(c *columnState) bool {
	var texts []string
	for _, other := range c.relation.Columns {
		if textLike(typeName(other)) {
			texts = append(texts, other.Name)
		}
	}
	return ledger.Describes(c.relation.Name, c.info.Name, texts)
}

// composite returns the definition of a composite type, or of an array's composite element type.
func (p *planner) composite(typeName string) (r *catalog.Table, array bool) {
	if r := p.composites[typeName]; r != nil {
		return r, false
	}
	element, array := strings.CutPrefix(typeName, "_")
	return p.composites[element], array
}

// describeFields expands the decision for a composite column into one per field. If all is set, every maskable field is
// masked; otherwise only sensitive fields are. If a field cannot be masked, the type remains unknown and is rejected
// later.
func (p *planner) describeFields(c *Column, all bool) {
	composite, array := p.composite(c.Type)
	if composite == nil {
		return
	}

	var fields []Column
	for _, info := range composite.Columns {
		field := Column{Name: info.Name, Type: typeName(info), Using: string(Keep)}
		if f, _ := familyOf(typeName(info)); p.sensitive(info) || all && f != harmless {
			field.Using = "default"
			p.describeFields(&field, all)
			if field.compile() != nil || field.family == unknown ||
				slices.ContainsFunc(composite.Checks, func(check catalog.Check) bool {
					return check.DomainColumn == info.Name &&
						!condition{masked: map[string]*Column{"value": &field}}.preserved(parse(check.Expression))
				}) {
				return
			}
		}
		fields = append(fields, field)
	}

	c.Type, c.Fields = "record", fields
	if array {
		c.Type = "_record"
	}
}
