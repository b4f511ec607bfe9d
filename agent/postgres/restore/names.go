package restore

import "regexp"

// privateRoles matches the roles that private servers use internally. Roles of the primary with these names are
// renamed, so that their objects, such as SECURITY DEFINER functions, do not run as an internal role.
const privateRoles = `(foreshadow_mirror|foreshadow_scratch|foreshadow_instance_owner|foreshadow_filler|foreshadow_approver)`

var (
	privateRole = regexp.MustCompile(`^` + privateRoles + `$`)
	// privateOwner matches statements that make such a role the owner of an object.
	privateOwner = regexp.MustCompile(`(?s)^ALTER .* OWNER TO ` + privateRoles + `;$|` +
		`^UPDATE pg_catalog\.pg_class SET relowner = '` + privateRoles + `'`)
)

// Role returns the name that a role of the primary has on a private server.
func Role(name string) string { return privateRole.ReplaceAllString(name, "${1}_of_primary") }

func renameOwner(sql string) string {
	m := privateOwner.FindStringSubmatchIndex(sql)
	if m == nil {
		return sql
	}
	end := max(m[3], m[5])
	return sql[:end] + "_of_primary" + sql[end:]
}
