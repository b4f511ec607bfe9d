package migrations

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
)

// Replacement is a rewritten migration in files.
type Replacement struct {
	Files []File
	Tool  string // as Options.Tool accepts it
	Usage string // how to deploy the files, in sentences
}

const howToRunPlain = "with psql -v ON_ERROR_STOP=1 -f, in order and not in a transaction"

// Replace writes the parts of a rewritten migration as files that take the place of the plan's migrations. Each part must be able
// to run again from its start.
func (p *Plan) Replace(parts []string) Replacement {
	parts = slices.Clone(parts)
	parts[0] = p.unsentComments(strings.Join(parts, "")) + parts[0]
	downs, lacksDown := p.downSteps()
	if p.tool.write == nil {
		return p.replaceWithPlainFiles(parts, downs, lacksDown == nil)
	}

	var steps [][]string
	for _, part := range parts {
		steps = append(steps, p.tool.stepsOf(withoutDirectives(part)))
	}

	usage := "The files take the place of the tested ones for " + p.tool.name + "; do not join them. They have new " +
		"versions, so first undo the old ones wherever those were applied. "
	switch {
	case lacksDown == nil:
		usage += "Your down migrations belong to the first of them, which the tool undoes last, so undo all of them together."
	case p.tool.needsDown:
		downs = []string{refuseUndoSQL}
		usage += "Undoing the first of them raises an error, because not all of yours have a down migration."
	default:
		usage += "They have no down migrations."
	}
	if p.tool.resumesAtStep && slices.ContainsFunc(slices.Concat(steps...), isSetting) {
		usage += " Some have settings for the session, so after an interruption, run those again before you continue."
	}
	if p.tool.usesJDBC && slices.ContainsFunc(parts, online.IsSessionSetup) {
		usage += " Connect directly, because a pooler would pass their settings on to other clients."
	}
	return Replacement{p.writeParts(steps, downs, lacksDown == nil || p.tool.needsDown), p.tool.name, usage}
}

const refuseUndoSQL = "DO $$ BEGIN RAISE 'this migration has no down migration'; END $$;"

func (p *Plan) replaceWithPlainFiles(parts, downs []string, hasDown bool) Replacement {
	r := Replacement{plainFiles(parts), plain.name, "Run the files " + howToRunPlain + "."}
	if p.tool != plain {
		r.Usage = p.tool.name + " cannot run the files as they are, so " + p.tool.howToRunAlone + ", or run them " +
			howToRunPlain + "."
	}
	if !hasDown {
		return r
	}

	r.Usage += " Leave out those that end in .down.sql; the first of them has your down migrations, and undoes all the files."
	for i, up := range r.Files[:len(parts)] {
		text := emptyDown
		if i == 0 && len(downs) > 0 {
			text = strings.Join(downs, "\n\n")
		}
		name := strings.TrimSuffix(up.Name, ".sql") + ".down.sql"
		r.Files = append(r.Files, File{Name: name, Text: plainNoTransaction + text + "\n"})
	}
	return r
}

// unsentComments returns the comments that a rewritten script lacks, because the tool removes them.
func (p *Plan) unsentComments(script string) (missing string) {
	for _, u := range p.units {
		for _, comment := range upComments(u.commented) {
			if comment = strings.TrimSpace(comment); !strings.Contains(script, comment) {
				missing += comment + "\n"
			}
		}
	}
	return missing
}

// ReplaceCommand writes the parts of a rewritten migration that a tool's command has sent.
func ReplaceCommand(parts []string) Replacement {
	return Replacement{plainFiles(parts), plain.name, "This is SQL to carry into your tool: make each file a migration " +
		"without a transaction, which sends its statements one by one."}
}

// plainNoTransaction is a directive that marks no tool. With "-- no-transaction", the files would be taken for those of sqlx.
const plainNoTransaction = "-- transactional: false\n"

func plainFiles(parts []string) (files []File) {
	for i, part := range parts {
		name := fmt.Sprintf("%0*d_safer.sql", len(fmt.Sprint(len(parts))), i+1)
		files = append(files, File{Name: name, Text: plainNoTransaction + withoutDirectives(part)})
	}
	return files
}

// toolDirective matches the comments with which tools divide a file, or choose its transaction.
var toolDirective = regexp.MustCompile(`(?i)^--+\s*(\+goose|\+migrate|migrate:|atlas:|bun:|>\s*statement-breakpoint|` +
	`changeset\s+\S+:|liquibase formatted|no-transaction|transactional:|(up|down)\s+migration)`)

// withoutDirectives removes those of the original files, because they would contradict those of the new ones.
func withoutDirectives(script string) string {
	for _, token := range slices.Backward(lexer.Scan(script)) {
		if token.Kind == lexer.Comment && toolDirective.MatchString(script[token.From:token.To]) {
			script = script[:token.From] + strings.TrimPrefix(script[token.To:], "\n")
		}
	}
	return script
}
