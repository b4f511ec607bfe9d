package migrations

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

var liquibase = &tool{
	name:          "liquibase",
	rule:          "it runs each changeset in one transaction, unless that says runInTransaction:false",
	marks:         func(f *file) bool { return isFormattedSQL(f) || isChangelog(f) },
	layout:        recursive,
	identify:      identifyLiquibase,
	compare:       byName,
	open:          openLiquibase,
	arrange:       listChangesets,
	history:       "databasechangelog",
	hasTextKeys:   true,
	verify:        verifyLiquibase,
	readsBOM:      true,
	parse:         parseChangeset,
	usesJDBC:      true,
	afterCommit:   beginsAgain,
	clearFailure:  "run liquibase release-locks if Liquibase could not release its lock",
	howToUndo:     "add lines that begin with --rollback to the changeset",
	write:         writeLiquibase,
	resumesAtStep: true,
	howToRunAlone: "put it into a separate changeset with runInTransaction:false",
}

// changeset is a part of a file of formatted SQL, or a whole file of plain SQL.
type changeset struct {
	id         string            // author:id
	line       int               // the number of lines that precede it
	sql        string            // without the directives, and with the values of properties
	attributes map[string]string // by their names in lower case
	rollback   *changeset        // nil if it has none
}

func (c *changeset) isEnabled(attribute string, byDefault bool) bool {
	value := leadingWord.FindString(c.attributes[attribute])
	return strings.EqualFold(value, "true") || value == "" && byDefault
}

// These patterns match the lines of formatted SQL.
var (
	formattedHeader  = regexp.MustCompile(`(?i)^\s*--\s*liquibase\s*formatted.*`)
	changesetLine    = regexp.MustCompile(`(?i)^\s*--\s*changeset\s+("[^"]+"|[^:]+):("[^"]+"|\S+)(.*)`)
	propertyLine     = regexp.MustCompile(`(?i)^\s*--\s*property\s+name:\s*(\S+)\s+value:\s*("[^"]*"|\S+)(.*)`)
	preconditionLine = regexp.MustCompile(`(?i)^\s*--\s*precondition(s|-)`)
	validChecksum    = regexp.MustCompile(`(?i)^--\s*validCheckSum:? (.*)`)
	omittedLine      = regexp.MustCompile(`(?i)^--\s*comment:? `)
	rollbackLine     = regexp.MustCompile(`(?i)^\s*--\s*rollback (.*)`)
	rollbackBlock    = regexp.MustCompile(`(?i)^\s*/\*\s*liquibase\s*rollback\s*$`)
	// otherDirective matches the directives that are not supported, and those that Liquibase rejects as misspelled.
	otherDirective = regexp.MustCompile(`(?i)^\s*--\s*(changeset|property\s.*:.*:|ignore(Lines)?:|` +
		`include(All)?\s+\w+:|liquibase\s*formatted)|^--\s*comments\b`)

	leadingWord = regexp.MustCompile(`^\w+`)
	attribute   = regexp.MustCompile(`(\w+):("[^"]*"|\S*)`)
)

func isFormattedSQL(f *file) bool {
	text, _ := decodeText(f.path, f.content) // the error is reported when the file is split
	return formattedHeader.MatchString(text)
}

func identifyLiquibase(f *file) *migration {
	if !f.isSQL() {
		return nil
	}
	return &migration{}
}

func openLiquibase(r *reader) error {
	r.settings = r.readSettings(r.settingsDirectories(), "liquibase.properties")
	return nil
}

// splitChangesets returns the changesets of a file. It adds the file's properties to r.settings.
func (r *reader) splitChangesets(f *file) (all []*migration, err error) {
	text, err := r.tool.decode(f)
	if err != nil {
		return nil, err
	}
	if !formattedHeader.MatchString(text) {
		attributes := map[string]string{"splitstatements": "false", "stripcomments": "false"}
		return []*migration{newChangeset(f, &changeset{id: "includeAll:raw", sql: text, attributes: attributes})}, nil
	}

	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	header := formattedHeader.FindString(text)
	lines := strings.Split(text, "\n")
	var body []string
	var current *migration
	closeChangeset := func() {
		if current != nil {
			current.changeset.sql = r.expandProperties(strings.Join(body, "\n"))
			all = append(all, current)
		}
		body = nil
	}

	inRollback := false
	for i := strings.Count(header, "\n") + 1; i < len(lines); i++ {
		line := lines[i]
		place := fmt.Sprintf("%s:%d", f.path, i+1)
		name := changesetLine.FindStringSubmatch(line)
		property := propertyLine.FindStringSubmatch(line)
		checksum := validChecksum.FindStringSubmatch(line)

		switch {
		case inRollback || rollbackBlock.MatchString(line):
			sql, isLast := strings.CutSuffix(strings.TrimSpace(line), "*/")
			if inRollback && current != nil {
				current.changeset.addRollback(i, r.expandProperties(sql))
			}
			inRollback = !isLast
		case name != nil:
			closeChangeset()
			id := r.expandProperties(strings.Trim(name[1], `"`) + ":" + strings.Trim(name[2], `"`))
			current = newChangeset(f, &changeset{id: id, line: i, attributes: parseAttributes(header + r.expandProperties(name[3]))})
		case property != nil:
			r.defineProperty(property[1], strings.Trim(property[2], `"`), parseAttributes(property[3])["dbms"])
		case current == nil && otherDirective.MatchString(line):
			return nil, refuse(place, "this directive of Liquibase is misspelled or not supported",
				"Write --changeset author:id first. "+hintCommand)
		case current == nil && hasStatement(strings.Join(lines[:i+1], "\n")):
			r.assume("the statements before the first changeset of %s are not meant to run; Liquibase ignores them", f.relative)
		case current == nil || omittedLine.MatchString(line):
		case rollbackLine.MatchString(line):
			current.changeset.addRollback(i, r.expandProperties(rollbackLine.FindStringSubmatch(line)[1]))
		case preconditionLine.MatchString(line):
			current.assumption = "the preconditions of " + current.name + " hold; they were not evaluated"
		case checksum != nil:
			current.changeset.attributes["validchecksum"] += " " + checksum[1]
		case otherDirective.MatchString(line):
			current.refusal = refuse(place, "this directive of Liquibase is misspelled or not supported", hintCommand)
			if changesetWord.MatchString(line) { // the following statements would be hidden in an applied changeset
				return nil, current.refusal
			}
		default:
			body = append(body, line)
		}
	}
	closeChangeset()
	return all, nil
}

var changesetWord = regexp.MustCompile(`(?i)^\s*--\s*(changeset|include|ignore)`)

func parseAttributes(text string) map[string]string {
	attributes := map[string]string{}
	for _, match := range attribute.FindAllStringSubmatch(text, -1) {
		attributes[strings.ToLower(match[1])] = match[2]
	}
	return attributes
}

func newChangeset(f *file, c *changeset) *migration {
	name := cmp.Or(normalizeChangelogPath(c.attributes["logicalfilepath"]), f.relative)
	return &migration{file: f, changeset: c, name: f.relative + "::" + c.id, key: name + "::" + c.id}
}

// defineProperty sets a property for the databases in the list dbms. The first definition counts.
func (r *reader) defineProperty(name, value, dbms string) {
	key := "parameter." + strings.ToLower(name)
	if _, isDefined := r.settings[key]; !isDefined && forPostgres(dbms) {
		r.settings[key] = value
	}
}

// expandProperties replaces the properties that have a value. Liquibase also takes them from the environment, but those
// may be secrets, and reports quote the statements.
func (r *reader) expandProperties(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(p string) string {
		if value, isDefined := r.settings["parameter."+strings.ToLower(strings.TrimSpace(p[2:len(p)-1]))]; isDefined {
			return value
		}
		return p
	})
}

// forPostgres reports whether a dbms list such as "postgresql,h2" or "!oracle" includes PostgreSQL.
func forPostgres(dbms string) bool {
	names := strings.FieldsFunc(strings.ToLower(dbms), func(r rune) bool { return r == ',' || r == '"' })
	if slices.Contains(names, "all") {
		return true
	}
	hasPositive := slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, "!") })
	return !slices.Contains(names, "!postgresql") && (!hasPositive || slices.Contains(names, "postgresql"))
}

func parseChangeset(r *reader, m *migration, _ string) ([]unit, error) {
	if m.isDown {
		return parseLiquibaseRollback(m)
	}
	c := m.changeset
	place := fmt.Sprintf("%s:%d", m.path, c.line+1)
	filters := c.attributes["context"] + c.attributes["contextfilter"] + c.attributes["labels"]
	if strings.TrimSpace(c.sql) == "" {
		return nil, refuse(place, "Liquibase rejects an empty changeset", "Remove it.")
	}
	if offset := findComment(c.sql, downMarker); offset >= 0 {
		return nil, refuseDownSection(place)
	}

	if strings.Contains(filters, "@") || filters != "" && r.filtersChangesets() {
		r.assume("the contexts and labels of deployments select %s", m.name)
	}
	if !c.isEnabled("failonerror", true) {
		r.assume("an error in %s matters, although Liquibase ignores it", m.name)
	}
	if c.attributes["runwith"] != "" { // psql splits the text itself
		return []unit{{queries: []string{c.sql}, line: c.line, byStatement: true}}, nil
	}

	isBare := !c.isEnabled("runintransaction", true)
	return []unit{{queries: c.split(), line: c.line, commented: c.sql, transaction: !isBare, forbidsTransaction: isBare}}, nil
}

// filtersChangesets reports whether the settings select contexts or labels.
func (r *reader) filtersChangesets() bool {
	isFilter := func(name string) bool { return strings.Contains(name, "context") || strings.Contains(name, "label") }
	for key := range r.settings {
		if isFilter(key) && !strings.HasPrefix(key, "parameter.") {
			return true
		}
	}
	return slices.ContainsFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(strings.ToLower(variable), "=")
		return strings.HasPrefix(name, "liquibase_") && isFilter(name)
	})
}

func writeLiquibase(steps []step, next func() string) []File {
	version := next()
	text := "--liquibase formatted sql\n"
	for i, s := range steps {
		attributes := "runInTransaction:false splitStatements:false stripComments:false"
		if s.down != nil {
			attributes += " rollbackSplitStatements:false"
		}
		text += fmt.Sprintf("\n--changeset foreshadow:%s-%d %s\n%s\n", version, i+1, attributes, s.up)
		for _, down := range s.down {
			text += "--rollback " + strings.ReplaceAll(down, "\n", "\n--rollback ") + "\n"
		}
	}
	return []File{{Name: version + "_safer.sql", Text: text}}
}
