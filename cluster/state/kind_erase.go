package state

import "strings"

// The log and the archive are permanent, so the statement, plan and receipt of an Erase must omit the keys. The
// target's name is the table.

// historyKey lets only one erasure at a time rewrite a database's history.
func historyKey(t Target) string { return "history/" + t.Agent + "/" + t.Source }

func describeErasure(r *Request) string {
	if strings.HasPrefix(r.Statement, "ERASE COLUMN ") {
		return r.Statement + inDatabase(r.Target)
	}
	return "ERASE FROM " + r.Target.Name + inDatabase(r.Target)
}

func inDatabase(t Target) string { return " in " + t.Source + "@" + t.Agent }
