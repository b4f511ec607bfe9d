package state

import "encoding/json"

// ArgMasked holds Masked of the plan that approvers saw with a policy. A label on the primary can change a column's
// masking later, and the plans of policy runs are not reviewed.
const ArgMasked = "masked"

// Masked returns the masking method of each column in an instance's plan, omitting columns declared harmless. In strict
// mode it adds the entry "all".
func Masked(plan string) map[string]string {
	var p struct {
		Build   json.RawMessage `json:"build"` // the instance's plan within that of a refresh
		Masking struct {
			Mode   string `json:"mode"`
			Tables []struct {
				Relation string `json:"relation"`
				Columns  []struct {
					Name  string `json:"name"`
					Using string `json:"using"`
				} `json:"columns"`
			} `json:"tables"`
		} `json:"masking"`
	}
	if json.Unmarshal([]byte(plan), &p) != nil {
		return nil
	}
	if p.Build != nil {
		return Masked(string(p.Build))
	}

	out := map[string]string{}
	if p.Masking.Mode == "strict" {
		out["all"] = p.Masking.Mode
	}
	for _, t := range p.Masking.Tables {
		for _, c := range t.Columns {
			if c.Using != "keep" {
				out[t.Relation+"."+c.Name] = c.Using
			}
		}
	}
	return out
}

// changedMasking returns a column that plan masks differently than policy request r approved, or "". Unreadable input
// counts as a difference.
func changedMasking(r *Request, plan string) string {
	if r.Args[ArgMasked] == "" {
		return ""
	}
	var approved map[string]string
	if json.Unmarshal([]byte(r.Args[ArgMasked]), &approved) != nil {
		return ArgMasked
	}
	now := Masked(plan)
	for _, column := range sortedKeys(approved) {
		if now[column] != approved[column] {
			return column
		}
	}
	return ""
}
