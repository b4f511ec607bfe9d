package agent

import (
	"strings"

	"foreshadow/cluster/signature"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
)

// key plans ALTER ACCOUNT ... KEY. The state machine rejects invalid keys.
func (p Planner) key(q *state.Propose, st ast.AlterKey) map[string]string {
	q.Kind, q.Target.Source = state.DropKey, ""
	if st.Add {
		q.Kind = state.AddKey
	}
	q.Args = map[string]string{state.ArgAccount: st.Account, state.ArgLogin: st.Member, state.ArgKey: st.Key}
	plan := map[string]string{"fingerprint": st.Key}
	if key, err := signature.ParseKey(st.Key); err == nil { // strip the key's comment
		q.Args[state.ArgKey], plan["fingerprint"] = key.String(), key.Fingerprint()
	}
	for name, value := range q.Args {
		plan[name] = value
	}
	return plan
}

// signatures plans ALTER CLUSTER REQUIRE SIGNATURES. The request includes the list of keys, so both accounts approve
// that too.
func (p Planner) signatures(q *state.Propose, st ast.RequireSignatures) map[string]any {
	q.Kind, q.Target.Source = state.WaiveSignatures, ""
	if !st.Required {
		return map[string]any{"signatures": "no longer required"}
	}
	q.Kind, q.Args = state.RequireSignatures, map[string]string{state.ArgKeys: p.node.KeyList()}
	return map[string]any{"signatures": "required", "keys": strings.Split(q.Args[state.ArgKeys], ", ")}
}

// keyLine returns a row of foreshadow.keys.
func (v Views) keyLine(k state.Key) []any {
	account := ""
	if m, ok := v.cluster.Member(k.Login); ok {
		account = m.Account
	}
	return []any{nullIfZero(account), k.Login, k.Person, k.Fingerprint(), k.Public, int64(k.Request), k.Dropped != 0}
}
