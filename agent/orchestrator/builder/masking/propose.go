package masking

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/shadow/change"
	"foreshadow/sql/sqlerr"
)

// Proposal is a rule that Propose recommends, with the reason.
type Proposal struct {
	Rule
	Reason    string
	Undecided bool // possibly personal but not maskable; a person must choose the rule

	personal bool
	forced   bool // required by the schema, not by the column's name or values
}

// Propose returns rules with which an application should work on a strictly masked instance: a method for each column
// that looks personal, keep for application codes, and null or keep where the schema does not allow masking. Together
// with the current rules they form a valid plan, unless a proposal is Undecided.
func Propose(ctx context.Context, schema Schema, rules []Rule, store Store,
	relations []change.Relation) ([]Proposal, error) {
	schema.ByDefault = false
	plan, err := Make(schema, rules, Options{})
	if err != nil {
		return nil, err
	}

	strict, proposed := decided(schema, rules, Strict), map[columnKey]Proposal{}
	err = plan.sample(ctx, store, relations, func(t Table, name string, values columnSample) {
		c := strict.cells[columnKey{t.Relation, name}]
		if c.decision != nil && c.decision.method == Keep {
			return
		}
		p := Proposal{Rule: c.ruleUsing(Keep), Reason: codes(c, values)}
		if s, ok := detect(name, typeName(c.info), values); ok && (p.Reason == "" || s.inValues || !codeName.MatchString(name)) {
			if c.decision == nil && c.link != "" { // a key that only resembles personal data
				return
			}
			p = Proposal{Rule: c.ruleUsing(Method(s.Rule)), Reason: fmt.Sprintf("looks personal: %s (%s)", s.Looks, s.Evidence),
				personal: true}
		}

		if names := builtIn(c, values); len(names) > 0 {
			p = Proposal{Rule: c.ruleUsing(Except), Reason: "has the names of built-in accounts", personal: true}
			p.Arguments = names
		}
		if p.Reason != "" {
			proposed[columnKey{t.Relation, name}] = p
		}
	})
	if err != nil {
		return nil, err
	}
	return reconcile(schema, rules, proposed), nil
}

func (c *columnState) ruleUsing(m Method) Rule {
	return Rule{Schema: c.relation.Schema, Table: c.relation.Name, Column: c.info.Name, Method: m}
}

var (
	codeName = regexp.MustCompile(`(?i)(^|_)(type|kind|status|state|role|language|lang|locale|time_?zone|theme|format|` +
		`currency|visibility|action|mode|direction|sort(ing)?_order|permissions?|notification|app_label|codename|` +
		`discriminator|dtype)$`)
	codeColumn = regexp.MustCompile(`(^|_)(module|permission|feature|flag)s?\.(name|key)$|^django_content_type\.model$`)
	codeValue  = regexp.MustCompile(`^[A-Za-z][A-Za-z_:/\\.+-]{0,63}\d{0,2}$|^---\s*(\[\]\s*)?(- :\w+\s*)*$`)
)

var (
	accountName  = regexp.MustCompile(`(?i)(user|account|member|principal)s?\.(login|(user|last|sur)?_?name)$`)
	builtInNames = regexp.MustCompile(`(?i)^(admin|administrator|anonymous|ghost|guest|nobody|system)$`)
)

// builtIn returns the names of built-in accounts, such as admin, which applications look up by name.
func builtIn(c *columnState, values columnSample) (names []string) {
	if !values.text || !accountName.MatchString(c.relation.Name+"."+c.info.Name) {
		return nil
	}
	for _, v := range values.values {
		if builtInNames.Match(v) {
			names = append(names, string(v))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// codes explains why a column seems to hold codes that the application interprets, such as class names or time zones.
// It returns "" if it does not.
func codes(c *columnState, values columnSample) string {
	if f, array := familyOf(typeName(c.info)); f != textual || array {
		return ""
	}
	counts, total := map[string]int{}, len(values.values)
	for _, v := range values.values {
		if !codeValue.Match(v) {
			return ""
		}
		counts[string(v)]++
	}
	evidence := fmt.Sprintf("%d values, %d distinct, all identifiers", total, len(counts))
	if codeName.MatchString(snakeCase(c.info.Name)) || codeColumn.MatchString(c.relation.Name+"."+c.info.Name) {
		return "looks like codes of the application (its name; " + evidence + ")"
	}
	if d := parse(c.info.Expression); !c.info.Generated && len(d) == 1 && total > 0 && counts[d[0].Value] == total {
		return "looks like codes of the application (every value is its default; " + evidence + ")"
	}
	return ""
}

// reconcile adjusts the proposals until the schema allows them. For a rejected column it tries, in order: no rule, null
// if the column may be personal, and keep.
func reconcile(schema Schema, rules []Rule, proposed map[columnKey]Proposal) []Proposal {
	const rounds = 12 // three per column, repeated for columns that share a constraint
	personal := map[columnKey]bool{}
	for range rounds {
		all := slices.Clone(rules)
		for at, p := range proposed {
			all, personal[at] = append(all, p.Rule), personal[at] || p.personal
		}
		plan, changed := decided(schema, all, Strict), map[*columnState]bool{}
		for _, e := range plan.refusals {
			if c := plan.cells[columnKey{e.Schema + "." + e.Table, e.Column}]; c != nil && !changed[c.lead()] {
				changed[c.lead()] = true
				plan.relax(c, e, proposed, personal)
			}
		}
		if len(changed) == 0 {
			break
		}
	}
	return slices.SortedFunc(maps.Values(proposed), func(a, b Proposal) int {
		return strings.Compare(a.QualifiedColumn(), b.QualifiedColumn())
	})
}

// relax replaces the proposals for a rejected column and the rest of its group.
func (p *planner) relax(c *columnState, e *sqlerr.Error, proposed map[columnKey]Proposal, looksPersonal map[columnKey]bool) {
	var guessed, nulled bool
	private := c.decision != nil && c.decision.family == unknown
	for _, member := range p.order {
		if member.lead() != c.lead() {
			continue
		}
		at := columnKey{member.relation.Label(), member.info.Name}
		old, ok := proposed[at]
		if !ok && member.rule != nil {
			return // never replace an existing rule
		}
		guessed, nulled = guessed || ok && !old.forced, nulled || ok && old.forced
		private = private || looksPersonal[at] || personal(member.info.Name, typeName(member.info)) != ""
		delete(proposed, at)
	}

	reason, _, _ := strings.Cut(e.Detail, " Its rule comes from")
	next := Proposal{Rule: c.ruleUsing(Keep), Reason: "cannot be masked: " + reason, forced: true, Undecided: private}
	switch {
	case guessed:
		return
	case private && !nulled && !c.info.NotNull:
		next.Method, next.Undecided = Null, false
	case private:
		next.Reason = "may be personal, and " + next.Reason
	}
	proposed[columnKey{c.relation.Label(), c.info.Name}] = next
}
