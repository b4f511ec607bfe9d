package migrations

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

var (
	// section matches the up and down markers of goose, dbmate and sql-migrate.
	section = regexp.MustCompile(`(?im)^--\s*(?:\+(?:goose|migrate)\s+|migrate:)(up|down)\b`)
	// substituted matches goose's directive for variable substitution.
	substituted = regexp.MustCompile(`(?im)^--\s*\+goose\s+envsub(st)?\s+on\b`)
	sqlComment  = regexp.MustCompile(`(?m)^\s*--.*$|(?s)/\*.*?\*/`)

	formattedSQL = regexp.MustCompile(`(?i)^\s*--\s*liquibase\s+formatted\s+sql\b`)
	changeset    = regexp.MustCompile(`(?im)^[ \t]*--[ \t]*changeset\b(.*)$`)
	changesetID  = regexp.MustCompile(`^\s+("[^"]+"|[^:\s][^:]*):\s*("[^"]+"|\S+)`)
	property     = regexp.MustCompile(`(?im)^[ \t]*--[ \t]*property\s+name:\s*(\S+)\s+value:\s*("[^"]*"|\S*)`)
	ignoredLines = regexp.MustCompile(`(?im)^[ \t]*--[ \t]*ignoreLines\b`)
	attribute    = regexp.MustCompile(`(?i)\b(ignore|dbms|endDelimiter|runOnChange|runAlways):\s*("[^"]*"|\S+)`)
)

// parts splits a file into the units that its tool runs as separate migrations.
func (f File) parts() ([]File, error) {
	if formattedSQL.MatchString(f.Text) {
		return f.changesets()
	}
	begins := section.FindAllStringSubmatchIndex(f.Text, -1)
	if begins == nil {
		return []File{f}, nil
	}
	if head := f.Text[:begins[0][0]]; strings.TrimSpace(sqlComment.ReplaceAllString(head, "")) != "" {
		return nil, f.refuse(0, "a statement precedes the up section of the migration", "Move it into that section.")
	}
	if at := substituted.FindStringIndex(f.Text); at != nil {
		return nil, f.refuse(at[0], "goose substitutes environment variables here",
			"Provide a file with the values substituted.")
	}

	var made strings.Builder
	made.WriteString(f.Text[:begins[0][0]])
	for i, at := range begins {
		text := f.section(begins, i)
		if strings.EqualFold(f.Text[at[2]:at[3]], "down") { // preserve line numbers
			text = strings.Repeat("\n", strings.Count(text, "\n"))
		}
		made.WriteString(text)
	}
	f.Text = strings.TrimRight(made.String(), "\n") + "\n"
	return []File{f}, nil
}

// changesets splits a Liquibase file into changesets, which run in separate transactions. Preconditions are assumed to
// hold.
func (f File) changesets() ([]File, error) {
	if at := ignoredLines.FindStringIndex(f.Text); at != nil {
		return nil, f.refuse(at[0], "Liquibase ignores some lines here", "Provide a file without these lines.")
	}
	values := toolSettings(f.Path, "liquibase.properties")
	for _, m := range property.FindAllStringSubmatch(f.Text, -1) {
		if _, ok := values["parameter."+m[1]]; !ok { // liquibase.properties takes precedence
			values["parameter."+m[1]] = strings.Trim(m[2], `"`)
		}
	}

	var out []File
	begins := changeset.FindAllStringSubmatchIndex(f.Text, -1)
	for i, at := range begins {
		head := f.Text[at[2]:at[3]]
		name := changesetID.FindStringSubmatch(head)
		if name == nil {
			return nil, f.refuse(at[0], "a changeset has no author:id", "Write --changeset author:id.")
		}

		given := map[string]string{}
		for _, m := range attribute.FindAllStringSubmatch(head[len(name[0]):], -1) {
			given[strings.ToLower(m[1])] = strings.Trim(m[2], `"`)
		}
		if strings.EqualFold(given["ignore"], "true") || !forPostgres(given["dbms"]) {
			continue
		}

		text := placeholder.ReplaceAllStringFunc(f.section(begins, i), func(p string) string {
			if v, ok := values["parameter."+p[2:len(p)-1]]; ok {
				return v
			}
			return p // Liquibase leaves unknown ones unchanged
		})
		if d := given["enddelimiter"]; d != "" && d != ";" {
			text = regexp.MustCompile(`(?im)`+regexp.QuoteMeta(d)+`[ \t\r]*$`).ReplaceAllLiteralString(text, ";")
		}
		out = append(out, File{Path: f.Path, Text: text, line: f.line + strings.Count(f.Text[:at[0]], "\n"),
			reruns: strings.EqualFold(given["runonchange"], "true") || strings.EqualFold(given["runalways"], "true"),
			id:     strings.Trim(name[1], `"`) + ":" + strings.Trim(name[2], `"`)})
	}
	return out, nil
}

// section returns the text from the start of match i to the start of the next match.
func (f File) section(matches [][]int, i int) string {
	if i+1 < len(matches) {
		return f.Text[matches[i][0]:matches[i+1][0]]
	}
	return f.Text[matches[i][0]:]
}

// forPostgres reports whether a dbms list such as "postgresql, h2" or "!oracle" includes PostgreSQL.
func forPostgres(dbms string) bool {
	names := strings.FieldsFunc(strings.ToLower(dbms), func(r rune) bool { return r == ',' || r == ' ' })
	if len(names) == 0 || slices.Contains(names, "all") || slices.Contains(names, "postgresql") {
		return true
	}
	return strings.HasPrefix(names[0], "!") && !slices.Contains(names, "!postgresql")
}

// refuse returns an error, with the line number, for a construct that cannot be read as the tool would read it.
func (f File) refuse(at int, what, hint string) error {
	return sqlerr.New(sqlerr.FeatureNotSupported, "%s:%d: %s", f.Path, f.line+1+strings.Count(f.Text[:at], "\n"), what).
		WithHint("%s", hint)
}

var (
	// noTransaction matches the no-transaction directives of goose, dbmate, sql-migrate, Liquibase, sqlx and Atlas.
	noTransaction = regexp.MustCompile(`(?im)^--\s*(\+goose\s+no\s+transaction|migrate:up\b.*\btransaction:\s*false|` +
		`\+migrate\s+up\b.*\bnotransaction|changeset\b.*\brunInTransaction:\s*false|no-transaction|atlas:txmode\s+none)\b`)
	// flywayNoTransaction matches the equivalent in a Flyway migration's .conf file.
	flywayNoTransaction = regexp.MustCompile(`(?im)^\s*(flyway\.)?executeInTransaction\s*=\s*false\b`)
)

// WithoutTransaction returns a migration's text, with COMMIT appended if the migration requests no transaction. The
// COMMIT has no effect, except that a script with transaction control is not wrapped in a transaction.
func WithoutTransaction(f File) string {
	settings, _ := ReadText(f.Path + ".conf") // usually absent
	if noTransaction.MatchString(f.Text) || flywayNoTransaction.MatchString(settings) {
		return f.Text + "\n;\nCOMMIT"
	}
	return f.Text
}
