package mirror

import (
	"fmt"
	"strings"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/quote"
)

// hostRoles are the built-in roles whose members could reach this host's files and programs, or other sessions.
var hostRoles = map[string]bool{
	"pg_read_server_files": true, "pg_write_server_files": true, "pg_execute_server_program": true,
	"pg_signal_backend": true, "pg_create_subscription": true, "pg_use_reserved_connections": true,
	"pg_checkpoint": true, "pg_signal_autovacuum_worker": true,
}

// rolesSQL returns SQL that creates the primary's roles. They have no passwords, because clients are already
// authenticated. Superusers become roles that can read everything but cannot administer the server. No role gets
// CREATEROLE, which in older versions allows joining hostRoles. If oids is set, the server must be in binary-upgrade
// mode.
func rolesSQL(src *source, oids bool) string {
	var b strings.Builder
	for _, r := range src.roles {
		if oids {
			fmt.Fprintf(&b, "SELECT pg_catalog.binary_upgrade_set_next_pg_authid_oid('%s'::pg_catalog.oid);\n", roleOID(r))
		}
		fmt.Fprintf(&b, "CREATE ROLE %s%s;\n", quote.Ident(r.Name), r.options())
	}
	return b.String() + membershipsSQL(src)
}

func (r role) options() string {
	return " NOSUPERUSER NOCREATEROLE NOCREATEDB NOREPLICATION LOGIN" + roleOption(r.Inherit, "INHERIT") +
		roleOption(r.Bypass || r.Super, "BYPASSRLS")
}

func membershipsSQL(src *source) string {
	var b strings.Builder
	itself := map[string]bool{}
	for _, r := range src.roles {
		itself[r.Name] = r.Super
		if r.Super {
			fmt.Fprintf(&b, "GRANT pg_read_all_data, pg_read_all_settings, pg_read_all_stats TO %s;\n", quote.Ident(r.Name))
		}
	}
	super := superusers(src)
	for _, m := range src.members {
		if hostRoles[m.Group] {
			continue
		}
		m.Admin = m.Admin && !itself[m.Group] // on the primary, only a superuser may grant a superuser role
		fmt.Fprintf(&b, "GRANT %s TO %s%s;\n", quote.Ident(m.Group), quote.Ident(m.Member), m.options(super[m.Group]))
	}
	return b.String()
}

// updateRolesSQL returns SQL that makes the roles in have, keyed by OID, match the primary's. The drop statements must
// run last, because other objects may still depend on the roles.
func updateRolesSQL(have map[string]string, src *source) (create, drop string, err error) {
	var b strings.Builder
	kept := map[string]bool{}
	for _, r := range src.roles {
		name, exists := have[roleOID(r)]
		kept[name] = exists
		switch {
		case !exists:
			b.WriteString(rolesSQL(&source{roles: []role{r}}, true))
		case name != r.Name:
			return "", "", fmt.Errorf("role %q was renamed", name)
		default:
			fmt.Fprintf(&b, "ALTER ROLE %s%s;\n", quote.Ident(r.Name), r.options())
		}
	}

	// keep the built-in memberships
	b.WriteString("DELETE FROM pg_catalog.pg_auth_members WHERE member >= 16384;\n" + membershipsSQL(src))
	for _, name := range have {
		if !kept[name] {
			drop += fmt.Sprintf("DROP ROLE %s;\n", quote.Ident(name))
		}
	}
	return b.String(), drop, nil
}

// instanceRolesSQL returns SQL that creates the roles of a predictive instance. Superusers become members of all
// ordinary roles, so that they can alter tables and refresh materialized views without being superusers on this host.
func instanceRolesSQL(src *source) string {
	var b strings.Builder
	b.WriteString(rolesSQL(src, false))
	super := superusers(src)
	for _, r := range src.roles {
		if !r.Super {
			continue
		}
		fmt.Fprintf(&b, "GRANT pg_write_all_data, pg_monitor TO %s;\n", quote.Ident(r.Name))
		for _, owner := range src.roles { // separate grants, because a circular membership fails
			if !super[owner.Name] {
				fmt.Fprintf(&b, "GRANT %s TO %s;\n", quote.Ident(owner.Name), quote.Ident(r.Name))
			}
		}
	}
	return b.String()
}

// options returns the WITH clause of a membership. A superuser's read access is an inheritable membership here, so a
// member that cannot SET ROLE to the superuser on the primary must not inherit from it.
func (m member) options(super bool) string {
	admin := m.Admin && !strings.HasPrefix(m.Group, "pg_")
	if m.Inherit == nil || m.Set == nil {
		if admin {
			return " WITH ADMIN OPTION"
		}
		return ""
	}
	return fmt.Sprintf(" WITH ADMIN %t, INHERIT %t, SET %t", admin, *m.Inherit && (*m.Set || !super), *m.Set)
}

// superusers returns the superusers and all roles that inherit from them.
func superusers(src *source) map[string]bool {
	super := map[string]bool{}
	for _, r := range src.roles {
		super[r.Name] = r.Super
	}
	for added := true; added; {
		added = false
		for _, m := range src.members {
			if super[m.Group] && !super[m.Member] && m.Inherit != nil && *m.Inherit {
				super[m.Member], added = true, true
			}
		}
	}
	return super
}

// roleOID returns the role's OID on the primary, except for the bootstrap superuser, whose OID 10 adminRole has here.
func roleOID(r role) string {
	if r.OID == "10" {
		return fmt.Sprint(firstOID - 10)
	}
	return r.OID
}

func roleOption(on bool, word string) string {
	if on {
		return " " + word
	}
	return " NO" + word
}

func (d database) properties() restore.Database {
	return restore.Database{
		Owner: d.Owner, Comment: d.Comment, Collate: d.Collate, Ctype: d.Ctype,
		Provider: d.Provider, Locale: d.Locale, Rules: d.Rules, HasPrivileges: d.HasACL, Privileges: d.ACL,
		StoredSettings: d.Defaults.Stored, ServerSettings: d.Defaults.Server, Absent: d.Defaults.Absent,
		ExtensionFunctions: d.ExtensionFunctions,
	}
}
