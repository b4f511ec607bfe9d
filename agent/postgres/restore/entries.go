// Package restore restores a schema dump entry by entry on a private server, so that an object that this host cannot
// create does not affect the others. It also sets the database properties that pg_dump omits. agent/mirror and
// predictive instances use it. It must not connect to the primary.
package restore

import (
	"foreshadow/sql/quote"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// Entry is one object of a dump. The statements before the first object are an entry without a Kind.
type Entry struct{ Name, Kind, SQL string }

// These match the text before a statement.
var (
	entryHeader  = regexp.MustCompile(`(?m)^--\n-- Name: (.*); Type: (.*); Schema: .*; Owner: .*\n--\n`)
	restrictLine = regexp.MustCompile(`(?m)^\\(?:un)?restrict .*\n`)
)

// skippedStatement matches statements that must be skipped. The primary's relfrozenxid would make VACUUM fail, and a foreign
// data wrapper needs a superuser as its owner, which no restored role is.
var skippedStatement = regexp.MustCompile(`(?s)^(?:UPDATE pg_catalog\.pg_class\s+SET relfrozenxid = |` +
	`ALTER FOREIGN DATA WRAPPER .* OWNER TO )`)

// excludedKinds are objects that would act outside of this server or hold secrets.
var excludedKinds = map[string]bool{
	"EVENT TRIGGER": true, "PUBLICATION": true, "PUBLICATION TABLE": true, "PUBLICATION TABLES IN SCHEMA": true,
	"SUBSCRIPTION": true, "SUBSCRIPTION TABLE": true, "USER MAPPING": true,
}

// Entries splits a dump into its entries, without excludedKinds. It uses the lexer, so text that resembles a header
// inside a function body, a comment or a name is ignored.
func Entries(dump string) []Entry {
	out := []Entry{{}}
	for before, sql := range lexer.Statements(dump) {
		if strings.Contains(before, "restrict ") { // much faster than the regular expressions
			before = restrictLine.ReplaceAllString(before, "")
		}
		e := &out[len(out)-1]
		for strings.Contains(before, "-- Name: ") {
			h := entryHeader.FindStringSubmatchIndex(before)
			if h == nil {
				break
			}
			e.SQL += before[:h[0]]
			out = append(out, Entry{Name: before[h[2]:h[3]], Kind: before[h[4]:h[5]], SQL: before[h[0]:h[1]]})
			e, before = &out[len(out)-1], before[h[1]:]
		}

		if skippedStatement.MatchString(sql) {
			sql = ""
		}
		if strings.HasSuffix(e.Kind, "VIEW") || e.Kind == "RULE" || e.Kind == "FUNCTION" {
			sql = lexer.RepairCycleMarks(sql)
		}

		// The method applies to the following tables. If it is missing, the preceding object must not fail.
		if method, ok := strings.CutPrefix(sql, "SET default_table_access_method = "); ok && method != "heap;" {
			out = append(out, Entry{Name: "table access method " + strings.TrimSuffix(method, ";"), Kind: "SETTING"})
			e = &out[len(out)-1]
		}
		e.SQL += before + renameOwner(WithoutInternalOptions(sql))
	}
	return slices.DeleteFunc(out, func(e Entry) bool {
		return excludedKinds[e.Kind] || e.Kind == "COMMENT" && strings.HasPrefix(e.Name, "EVENT TRIGGER")
	})
}

// WithoutInternalOptions removes column options such as pg_attver, which a server maintains itself. The pg_dump of an
// older minor release takes them for a user's options, and its server rejects them. It returns "" if no option remains.
func WithoutInternalOptions(sql string) string {
	if !strings.HasPrefix(sql, "ALTER ") || !strings.Contains(sql, " SET (") || !strings.Contains(sql, "pg_") {
		return sql
	}
	statement := phrase(lexer.Scan(sql))
	set := statement.find("set", "(")
	if set < 0 || statement.find("alter", "column") < 0 {
		return sql
	}

	options := statement[set+1:].items()
	isInternal := func(option phrase) bool { return len(option) > 0 && strings.HasPrefix(option[0].Value, "pg_") }
	if !slices.ContainsFunc(options, isInternal) {
		return sql
	}

	var kept []string
	for _, option := range options {
		if !isInternal(option) {
			kept = append(kept, option.text(sql))
		}
	}
	if len(kept) == 0 {
		return ""
	}
	return sql[:statement[set+1].To] + strings.Join(kept, ", ") + ");"
}

// Text is the reverse of Entries.
func Text(entries []Entry) string {
	return quote.Join(entries, "", func(e Entry) string { return e.SQL })
}

// Head returns the entry's name, type and schema as in the dump: "t_pkey; Type: INDEX; Schema: public".
func (e Entry) Head() string {
	_, head, _ := strings.Cut(e.SQL, "-- Name: ")
	head, _, _ = strings.Cut(head, "; Owner: ")
	return head
}

// Closed returns a version of a row security policy that admits no rows. It is used where the original policy would
// reveal rows that the primary hides. ok is false for other kinds of entries.
func (e Entry) Closed() (closed Entry, ok bool) {
	if e.Kind != "POLICY" {
		return e, false
	}
	for _, t := range lexer.Scan(e.SQL) {
		switch {
		case t.Is("using"):
			e.SQL = e.SQL[:t.From] + "USING (false);\n"
			return e, true
		case t.Is("with"):
			e.SQL = e.SQL[:t.From] + "WITH CHECK (false);\n"
			return e, true
		}
	}
	return e, false
}

// Extension returns the extension that an entry of a binary-upgrade dump belongs to, or "".
func (e Entry) Extension() string {
	for _, s := range scanStatements(e.SQL) {
		if s.startsWith("alter", "extension") {
			return s[2].Value
		}
	}
	return ""
}

// Title names an entry in messages.
func (e Entry) Title() string {
	if e.Kind == "" {
		return "the dump's settings"
	}
	return e.Name
}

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
	if !strings.Contains(sql, "foreshadow_") {
		return sql
	}
	m := privateOwner.FindStringSubmatchIndex(sql)
	if m == nil {
		return sql
	}
	end := max(m[3], m[5])
	return sql[:end] + "_of_primary" + sql[end:]
}
