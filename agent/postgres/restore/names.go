package restore

import "regexp"

// privateRoles are the roles that private servers use themselves. The primary's roles of the same names get other names
// here: what they own, such as SECURITY DEFINER functions, must not run as one of these.
const privateRoles = `(foreshadow_mirror|foreshadow_scratch|foreshadow_instance_owner|foreshadow_filler|foreshadow_approver)`

var (
	privateRole = regexp.MustCompile(`^` + privateRoles + `$`)
	// privateOwner matches statements that give an object to such a role, up to the name's end.
	privateOwner = regexp.MustCompile(`(?s)^ALTER .* OWNER TO ` + privateRoles + `;$|` +
		`^UPDATE pg_catalog\.pg_class SET relowner = '` + privateRoles + `'`)
)

// Role is the name that a role of the primary gets here.
func Role(name string) string { return privateRole.ReplaceAllString(name, "${1}_of_primary") }

// renameOwner changes such a statement accordingly.
func renameOwner(sql string) string {
	m := privateOwner.FindStringSubmatchIndex(sql)
	if m == nil {
		return sql
	}
	end := max(m[3], m[5])
	return sql[:end] + "_of_primary" + sql[end:]
}
