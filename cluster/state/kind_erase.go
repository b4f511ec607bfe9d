package state

// The log and the archive are permanent, so the statement, plan and receipt of an Erase must omit the keys. The
// target's name is the table.

// historyKey lets only one erasure at a time rewrite a database's history.
func historyKey(t Target) string { return "history/" + t.Agent + "/" + t.Source }

func describeErasure(r *Request) string { return "ERASE FROM " + r.Target.Name + inDatabase(r.Target) }

func inDatabase(t Target) string { return " in " + t.Source + "@" + t.Agent }
