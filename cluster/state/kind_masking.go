package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Arguments of MaskColumn and UnmaskColumn.
const (
	ArgRules   = "rules"   // a JSON array of MaskingRule
	ArgReplace = "replace" // not empty if a single rule overwrites the one stored under its column's name
)

// MaskingRule is a decision about one column.
type MaskingRule struct {
	Column    string `json:"column"`           // schema.table.column when it was decided
	Statement string `json:"rule,omitempty"`   // empty removes the column's rule
	Table     uint32 `json:"table,omitempty"`  // the table's OID, or 0 if unknown
	Number    int16  `json:"number,omitempty"` // the column's attnum

	Request   uint64 `json:"-"`
	Elsewhere bool   `json:"-"` // decided for another primary that has a database of the same name
}

// maskingDecision holds the rules of one executed request. It is immutable.
type maskingDecision struct {
	Target  Target        `json:"target"`
	Rules   []MaskingRule `json:"rules"`
	Request uint64        `json:"request"`
}

// SetMaskingRules makes a proposal set or remove at least one masking rule. For replace, see ArgReplace.
func (c *Propose) SetMaskingRules(rules []MaskingRule, replace bool) {
	c.Kind = UnmaskColumn
	if slices.ContainsFunc(rules, func(r MaskingRule) bool { return r.Statement != "" }) {
		c.Kind = MaskColumn
	}

	list, _ := json.Marshal(rules) // cannot fail for these field types
	c.Target.Name, c.Args = rules[0].Column, map[string]string{ArgRules: string(list)}
	if len(rules) > 1 {
		c.Target.Name = fmt.Sprintf("%d columns", len(rules))
	} else if replace {
		c.Args[ArgReplace] = "true"
	}
}

// parseRules returns nil if the arguments have no valid rules.
func parseRules(args map[string]string) (rules []MaskingRule) {
	if json.Unmarshal([]byte(args[ArgRules]), &rules) != nil {
		return nil
	}
	return rules
}

func maskingKey(r *Request) string {
	key := fmt.Sprintf("masking/%q%s", r.Target.Name, inDatabase(r.Target))
	if r.Args[ArgReplace] != "" {
		return key
	}
	return fmt.Sprintf("%s (%x)", key, sha256.Sum256([]byte(r.Args[ArgRules])))
}

func checkMasking(_ *data, r *Request) *Refusal {
	if len(parseRules(r.Args)) == 0 {
		return refuse(codeInvalid, "the request has no masking rules")
	}
	return nil
}

func setMasking(x *step, r *Request) string {
	if r.Args[ArgReplace] != "" {
		x.supersedeLegacyModel(legacyMaskingKey(r.Target))
	}
	put(&x.d.Masking, maskingKey(r), &maskingDecision{Target: r.Target, Rules: parseRules(r.Args), Request: r.ID})
	x.bump(maskingKey(r))
	return ""
}

// describeMasking names every column, so that a search of the audit log also finds one in a long list.
func describeMasking(r *Request) string {
	var statements []string
	for _, rule := range parseRules(r.Args) {
		statements = append(statements, cmp.Or(rule.Statement, string(UnmaskColumn)+" "+rule.Column))
	}
	return strings.Join(statements, "; ") + inDatabase(r.Target)
}

// MaskingRules returns the decisions about a database, from all agents, in the order of their requests. Decisions for
// another primary are included if they mask, because that may be this primary before a major upgrade. OIDs of another
// primary may mean other tables, so they are never used to leave a column unmasked.
func (s *State) MaskingRules(agent, primary, source string) []MaskingRule {
	var out []MaskingRule
	for _, m := range append(values(s.d.Masking), s.d.legacyMaskingDecisions()...) {
		if m.Target.Source != source {
			continue
		}
		same := primary != "" && m.Target.SystemID == primary
		for _, r := range m.Rules {
			r.Request, r.Elsewhere = m.Request, m.Target.Agent != agent && !same
			masks := r.Statement != "" && !strings.HasSuffix(r.Statement, " USING keep")
			if r.Elsewhere || !same && !masks {
				r.Table, r.Number = 0, 0
			}
			if masks || !r.Elsewhere {
				out = append(out, r)
			}
		}
	}
	slices.SortFunc(out, func(a, b MaskingRule) int {
		return cmp.Or(cmp.Compare(a.Request, b.Request), strings.Compare(a.Column, b.Column))
	})
	return out
}
