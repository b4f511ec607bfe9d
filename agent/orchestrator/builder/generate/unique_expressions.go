package generate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/keyform"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// replaceGenerated expresses a key by the inputs of its generated columns, because only those can get new values.
func (t *table) replaceGenerated(k *key) {
	replaced := *k.Key
	replaced.Columns = nil
	replaced.Terms = slices.Clone(k.Terms)
	for _, name := range k.Columns {
		c := t.Column(name)
		if !c.Generated {
			replaced.Columns = append(replaced.Columns, name)
			continue
		}

		replaced.Terms = append(replaced.Terms, "("+c.Expression+")")
		for token := range lexer.Tokens(c.Expression) {
			if token.Name() && t.Column(token.Value) != nil && !slices.Contains(replaced.Columns, token.Value) {
				replaced.Columns = append(replaced.Columns, token.Value)
			}
		}
	}
	k.Key = &replaced
}

// planUniqueMember gives new values to a JSON member in a key, if that member identifies its row. It returns false if
// the key has no such member.
func (p keyPlanner) planUniqueMember(ctx context.Context, t *table, k *key) (bool, error) {
	for _, term := range k.Terms {
		document, path := t.memberIn(term)
		if path == nil {
			continue
		}

		value := memberOf("t."+document.Ident(), path)
		var identifies bool
		query := fmt.Sprintf("SELECT 2 * count(DISTINCT %s) > count(%s) FROM %s", value, value, t.SmallSample())
		if err := p.db.Scan(ctx, query, &identifies); err != nil {
			return false, err
		}
		if identifies {
			return true, p.renewMember(ctx, t, document, path)
		}
	}
	return false, nil
}

func (p keyPlanner) renewMember(ctx context.Context, t *table, document *dataset.Column, path []string) error {
	name := document.Name + "." + strings.Join(path, ".")
	u := newUniqueValues(t, &dataset.Column{Name: name, TypeName: "text", Base: types.Text})
	t.members[document.Name] = append(t.members[document.Name], member{path: path, unique: u})

	value := memberOf("t."+document.Ident(), path)
	if err := p.readForm(ctx, t, u, value); err != nil || u.form.Kind != keyform.Counted {
		return err
	}
	return p.readCounter(ctx, t, u, value)
}

// memberIn returns the JSON column of an expression, and the path that its string constants spell. The caller must
// confirm in the rows that this is a member.
func (t *table) memberIn(expression string) (document *dataset.Column, path []string) {
	for _, token := range lexer.Scan(expression) {
		if c := t.Column(token.Value); document == nil && token.Name() && c != nil && holdsDocument(c) {
			document = c
		}
		if document == nil || token.Kind != lexer.Literal || expression[token.From] != '\'' {
			continue
		}

		before := strings.TrimSpace(expression[:token.From])
		switch {
		case strings.HasSuffix(before, "#>") || strings.HasSuffix(before, "#>>"):
			path = append(path, strings.Split(strings.Trim(token.Value, "{}"), ",")...)
		case strings.HasSuffix(before, ">") || strings.HasSuffix(before, "[") || strings.Contains(before, "_extract_path"):
			path = append(path, token.Value)
		}
	}
	return document, path
}

func holdsDocument(c *dataset.Column) bool {
	return !c.Generated && c.IsJSON()
}

// memberOf returns SQL for a member of a JSON document, as text.
func memberOf(document string, path []string) string {
	return fmt.Sprintf("(%s #>> ARRAY[%s])", document, quote.List(path, quote.Literal))
}
