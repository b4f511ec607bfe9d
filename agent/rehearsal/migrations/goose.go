package migrations

import (
	"regexp"
	"strings"
)

var goose = &tool{
	name:             "goose",
	rule:             "it runs each file in one transaction, unless the file says NO TRANSACTION",
	marks:            contentMatches(`--\s*\+goose\b`),
	identify:         identifyGoose,
	compare:          byVersion,
	history:          "goose_db_version",
	outOfOrderOption: "-allow-missing",
	parse:            parseGoose,
	usesPool:         true,
	downSection:      gooseDown,
	howToUndo:        "add a section that begins with -- +goose Down",
	write:            gooseFormat.oneFile,
	howToRunAlone:    "add -- +goose NO TRANSACTION, and keep the statement apart from others",
}

var gooseFormat = format{name: "%s_safer.sql", header: "-- +goose NO TRANSACTION\n-- +goose Up\n",
	step: "\n-- +goose StatementBegin\n%s\n-- +goose StatementEnd\n", downHeader: "\n-- +goose Down\n"}

var (
	gooseName = regexp.MustCompile(`^(0*[1-9]\d*)_.*\.sql$`)
	gooseDown = regexp.MustCompile(`(?im)^--\s*\+goose\s*down\b`)
	// trailingComment matches the rest of a line from the first word that begins with two dashes, even within a string.
	trailingComment = regexp.MustCompile(`(^|\s)--.*`)
)

func identifyGoose(f *file) *migration {
	if !strings.HasSuffix(f.path, ".sql") {
		return nil
	}
	match := gooseName.FindStringSubmatch(f.base())
	if match == nil {
		return misnamed(f, "goose")
	}

	v := parseVersion(match[1])
	return &migration{key: v.String(), version: v}
}

// gooseParser splits a file by lines, as goose does. The parser of goose itself is an internal package.
type gooseParser struct {
	unit
	wanted  string // the section whose queries are collected
	section string // empty, up or down
	inBlock bool   // between StatementBegin and StatementEnd
	query   strings.Builder
}

func parseGoose(r *reader, m *migration, text string) ([]unit, error) {
	const hint = "Correct the file as the documentation of goose describes."
	p := &gooseParser{wanted: "up"}
	if m.isDown {
		p.wanted = "down"
	}
	offset := 0
	for line := range strings.Lines(text) {
		if problem := p.readLine(strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")); problem == gooseSubstitutes {
			return nil, refuse(m.at(text, offset), problem, hintCommand)
		} else if problem != "" {
			return nil, refuse(m.at(text, offset), problem, hint)
		}
		offset += len(line)
	}

	if p.section == "" {
		return nil, refuse(m.path, "goose finds no up section", hint)
	}
	if p.inBlock || p.hasQuery() {
		return nil, refuse(m.path, "the last statement lacks a semicolon or StatementEnd", hint)
	}
	if err := checkUpSection(m.file, text, gooseDown); err != nil {
		return nil, err
	}

	p.transaction = !p.forbidsTransaction
	p.commented, p.line = r.sectionOf(m, text)
	return []unit{p.unit}, nil
}

const gooseSubstitutes = "goose substitutes environment variables here"

// readLine returns a description of the problem if goose would reject the line.
func (p *gooseParser) readLine(line string) (problem string) {
	trimmed := strings.TrimSpace(line)
	isComment := strings.HasPrefix(trimmed, "--")
	switch {
	case isComment && strings.Contains(line, "+goose"):
		return p.readAnnotation(line)
	case p.section != "" && p.section != p.wanted, !p.hasQuery() && (isComment || trimmed == ""):
		return ""
	case p.section == "":
		return "a statement precedes the up section of the migration"
	}

	p.query.WriteString(line + "\n")
	if !p.inBlock && strings.HasSuffix(strings.TrimSpace(trailingComment.ReplaceAllString(line, "")), ";") {
		p.endQuery()
	}
	return ""
}

func (p *gooseParser) readAnnotation(line string) (problem string) {
	if !strings.HasPrefix(line, "--") {
		return "goose rejects an indented annotation"
	}

	annotation := strings.Replace(strings.ReplaceAll(line, "--", ""), "+goose", "", 1)
	switch annotation = strings.ToLower(strings.TrimSpace(annotation)); {
	case annotation == "up" && p.section == "":
		p.section = annotation
	case annotation == "down" && p.hasQuery():
		return "the preceding statement lacks a semicolon or StatementEnd"
	case annotation == "down" && p.section == "up" && !p.inBlock:
		p.section = annotation
	case annotation == "statementbegin" && p.section != "" && !p.inBlock:
		p.inBlock = true
	case annotation == "statementend" && p.inBlock:
		p.inBlock = false
		p.endQuery()
	case annotation == "no transaction":
		p.forbidsTransaction = true
	case annotation == "envsub on" && (p.section != "down" || p.wanted == "down"):
		return gooseSubstitutes
	case annotation != "envsub on" && annotation != "envsub off":
		return "this annotation is unknown or misplaced; goose needs one Up first, and then at most one Down"
	}
	return ""
}

func (p *gooseParser) hasQuery() bool { return p.query.Len() > 0 }

func (p *gooseParser) endQuery() {
	if p.hasQuery() {
		p.queries = append(p.queries, p.query.String())
		p.query.Reset()
	}
}
