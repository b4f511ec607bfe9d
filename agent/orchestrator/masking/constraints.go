package masking

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/lexer"
	"foreshadow/sql/sqlerr"
)

func (p *planner) firstMasked(r *catalog.Table, c condition, tokens []lexer.Token) *columnState {
	for _, t := range tokens {
		if c.column(t) != nil {
			return p.cells[columnKey{r.Label(), t.Value}]
		}
	}
	return nil
}

// distinguishing lists the functions and operators that preserve uniqueness under masking. Masking preserves equality,
// inequality, length, case and JSON keys.
var distinguishing = strings.Fields(`lower upper btrim coalesce md5 sha224 sha256 sha384 sha512 digest encode convert_to
	concat concat_ws || -> ->> ( ) , .`)

// keepsDistinct reports whether a unique index expression consists of columns, constants and distinguishing functions.
func (c condition) keepsDistinct(tokens []lexer.Token) bool {
	for i, t := range tokens {
		call := t.Name() && i+1 < len(tokens) && tokens[i+1].Is("(")
		switch d := c.column(t); {
		case call && t.Is("coalesce"): // a masked value could become the constant
			if _, _, constants := c.normalize(tokens[i : i+2+matching(tokens[i+1:])]); hasLetters(strings.Join(constants, "")) {
				return false
			}
		case call || !t.Name() && t.Kind != lexer.Literal && t.Kind != lexer.Numeral:
			if !slices.Contains(distinguishing, t.Value) {
				return false
			}
		case t.Is("case"):
			return false
		case d != nil && (!d.injective() || d.array || !slices.Contains([]family{textual, blobs, documents, uuids, integers}, d.family)):
			return false
		}
	}
	return true
}

// verifyKeys verifies that unique indexes and exclusion constraints remain valid.
func (p *planner) verifyKeys(r *catalog.Table, c condition) {
	for _, k := range keysOf(r) {
		code, what := uniqueViolation, fmt.Sprintf("unique index \"%s\"", k.Name)
		if k.Exclusion {
			code, what = exclusionViolation, fmt.Sprintf("exclusion constraint \"%s\"", k.Name)
		}
		predicate := parse(k.Predicate)
		if k.Predicate != "" && !c.preserved(predicate) {
			at := p.firstMasked(r, c, predicate)
			p.refuse(at, code, fmt.Sprintf("The condition of %s depends on the column's values.", what), k.Name, keepHint(at))
		}
		for i, term := range k.Terms {
			tokens := strip(p.expand(r, parse(term)))
			at := p.firstMasked(r, c, tokens)
			if at == nil {
				continue
			}
			shape, columns, _ := c.normalize(tokens)
			d := columns[0]
			equal := !k.Exclusion || i < len(k.Operators) && k.Operators[i] == "="
			plain := shape == "x" || c.keepsDistinct(tokens)
			switch {
			case d.method == Null && !k.NullsEqual && shape == "x":
			case !equal || !plain:
				p.refuse(at, code, fmt.Sprintf("Masking does not preserve how the column is compared in %s.", what), k.Name,
					keepHint(at))
			case !d.injective():
				p.refuse(at, code, fmt.Sprintf("Masking could produce duplicates, which %s forbids.", what), k.Name,
					"Use a method that preserves uniqueness, such as text or digits.")
			}
		}
	}
}

func (p *planner) expand(r *catalog.Table, tokens []lexer.Token) []lexer.Token {
	var out []lexer.Token
	for _, t := range tokens {
		i := slices.IndexFunc(r.Columns, func(c catalog.Column) bool { return c.Generated && t.Name() && c.Name == t.Value })
		if i < 0 {
			out = append(out, t)
			continue
		}
		out = append(out, strip(parse(r.Columns[i].Expression))...)
	}
	return out
}

func (p *planner) verifyChecks(r *catalog.Table, table condition) {
	for _, check := range r.Checks {
		c, name := table, ""
		if check.DomainColumn != "" {
			name = check.DomainColumn
			c = condition{masked: map[string]*Column{"value": table.masked[name]}}
			if table.masked[name] == nil {
				continue
			}
		}
		tokens := p.expand(r, parse(check.Expression))
		if !check.Valid || c.preserved(tokens) {
			continue
		}
		at := p.firstMasked(r, c, tokens)
		if name != "" {
			at = p.cells[columnKey{r.Label(), name}]
		}
		d := at.decision
		if d.method == Constant && slices.Contains(listed(tokens, map[bool]string{true: "value", false: d.Name}[name != ""]),
			d.arguments[0]) {
			continue
		}
		p.refuse(at, checkViolation, fmt.Sprintf("Check constraint \"%s\" could fail for masked values.", check.Name),
			check.Name, keepHint(at))
	}
}

func (p *planner) verifyPartitions(r *catalog.Table, c condition) {
	if at := p.firstMasked(r, c, parse(r.PartitionKey)); at != nil {
		p.refuse(at, sqlerr.FeatureNotSupported, "The column is part of the partition key, and masked rows could belong to other partitions.",
			"", keepHint(at))
	}
}

func (p *planner) verifyReferences(r *catalog.Table, c condition) {
	for _, f := range r.ForeignKeys {
		for _, name := range f.Columns {
			d := c.masked[name]
			if d == nil || d.injective() || d.method == Null && !f.MatchFull {
				continue
			}
			p.refuse(p.cells[columnKey{r.Label(), name}], foreignKeyViolation,
				fmt.Sprintf("Foreign key \"%s\" requires a method that preserves uniqueness.", f.Name), f.Name,
				"Use a method that preserves uniqueness, such as text or digits.")
		}
	}
}
