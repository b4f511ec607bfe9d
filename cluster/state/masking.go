package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Masking rules are stored as the parameters of models whose sources do not exist. Agents of earlier versions know
// these kinds of requests, so they replicate the rules without a new version of the state machine.

// Arguments of a request that sets masking rules.
const (
	ArgMasking = "masking" // the rule's statement; empty removes the rule
	ArgRules   = "rules"   // a JSON array of MaskingRule; earlier versions neither write nor read it
	ArgSource  = "source"  // the database
	ArgPrimary = "primary" // its system identifier; earlier versions have it only in the request's target
)

const maskingPrefix = "masking of "

// ruleSet is the value of ArgMasking where only ArgRules has the rules. An earlier version cannot parse it, so it
// refuses to build masked instances, and quotes this text, instead of ignoring the rules.
const ruleSet = `"upgrade this agent to read the masking rules"`

// MaskingRule is a decision about one column.
type MaskingRule struct {
	Column    string `json:"column"`           // schema.table.column when it was decided
	Statement string `json:"rule,omitempty"`   // empty removes the column's rule
	Table     uint32 `json:"table,omitempty"`  // the table's OID, or 0 if unknown
	Number    int16  `json:"number,omitempty"` // the column's attnum

	Request   uint64 `json:"-"`
	Elsewhere bool   `json:"-"` // decided for another primary that has a database of the same name
}

// MaskingTarget returns the target of a request for a column's rule.
func MaskingTarget(source, column string) Target {
	return Target{Source: maskingPrefix + column + " in " + source, Name: column}
}

// SetMaskingRules makes a proposal set masking rules. If replace is true, a single rule overwrites the one stored under
// its column's name, where earlier versions find it. Otherwise the rules are stored in a separate model.
func (c *Propose) SetMaskingRules(rules []MaskingRule, replace bool) error {
	list, err := json.Marshal(rules)
	if err != nil {
		return fmt.Errorf("encode masking rules: %w", err)
	}
	database := c.Target.Source
	c.Args = map[string]string{ArgMasking: rules[0].Statement, ArgRules: string(list), ArgSource: database,
		ArgPrimary: c.Target.SystemID}
	name := rules[0].Column
	if len(rules) > 1 {
		name = fmt.Sprintf("%d columns", len(rules))
	}
	key := name
	if len(rules) > 1 || !replace {
		c.Args[ArgMasking], key = ruleSet, fmt.Sprintf("%s (%x)", name, sha256.Sum256(list))
	}
	c.Target.Source, c.Target.Name = MaskingTarget(database, key).Source, name
	return nil
}

// storedRules reads the rules of a model or of a request. An earlier version that changes a rule leaves the previous
// ArgRules in the model, so the list counts only if it agrees with ArgMasking.
func storedRules(source string, args map[string]string) []MaskingRule {
	var rules []MaskingRule
	statement := args[ArgMasking]
	if json.Unmarshal([]byte(args[ArgRules]), &rules) == nil && len(rules) > 0 &&
		(statement == ruleSet || statement == rules[0].Statement) {
		return rules
	}
	column := strings.TrimSuffix(strings.TrimPrefix(source, maskingPrefix), " in "+args[ArgSource])
	return []MaskingRule{{Column: column, Statement: statement}}
}

// MaskingRules returns the decisions about a database, from all agents, in the order of their requests. Decisions for
// another primary are included if they mask, because that may be this primary before a major upgrade. OIDs of another
// primary may mean other tables, so they are never used to leave a column unmasked.
func (s *State) MaskingRules(agent, primary, source string) []MaskingRule {
	var out []MaskingRule
	for _, m := range s.d.Models {
		if _, ok := m.Params[ArgMasking]; !ok || !strings.HasPrefix(m.Source, maskingPrefix) || m.Params[ArgSource] != source {
			continue
		}
		same := primary != "" && s.primaryOf(m) == primary
		for _, r := range storedRules(m.Source, m.Params) {
			r.Request, r.Elsewhere = m.Request, m.Agent != agent && !same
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

// primaryOf returns the system identifier that a rule was approved for, or "" if unknown.
func (s *State) primaryOf(m *Model) string {
	if r := s.d.find(m.Request); r != nil {
		return r.Target.SystemID
	}
	return m.Params[ArgPrimary]
}

// Title returns the name of the SQL statement that the request represents.
func (r *Request) Title() string {
	if r.Args[ArgFormer] != "" {
		return string(DropInstance)
	}
	if role, ok := r.Args[ArgTestRole]; ok && role == "" {
		return "REVOKE TEST"
	} else if ok {
		return "GRANT TEST"
	}
	if _, masking := r.Args[ArgMasking]; !masking {
		return string(r.Kind)
	}
	if slices.ContainsFunc(storedRules(r.Target.Source, r.Args), func(r MaskingRule) bool { return r.Statement != "" }) {
		return "MASK COLUMN"
	}
	return "UNMASK COLUMN"
}
