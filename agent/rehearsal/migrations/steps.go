package migrations

import (
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
	"foreshadow/sql/quote"
)

// buildInSchema matches an index build that depends on a setting of the session for the schema of its table.
var buildInSchema = regexp.MustCompile(
	`(?ms)^SET search_path = ([^,\n]+);\s*^(CREATE (?:UNIQUE )?INDEX CONCURRENTLY IF NOT EXISTS \S+ ON )(.*?;)\s*^RESET search_path;`)

// stepsOf splits a part, which was written for psql, into steps that the tool can run and resume.
func (t *tool) stepsOf(part string) []string {
	if t.resumesAtStep { // a second run would lack the setting
		part = buildInSchema.ReplaceAllString(part, "${2}${1}.${3}")
	}
	if t.recordsInSearchPath {
		part = withLocalSearchPath(part)
	}

	steps := splitSteps(part)
	if t.resumesAtStep {
		steps = withSecondBuilds(steps)
	}
	for i, step := range steps {
		if t.usesJDBC && online.IsSessionSetup(step) { // the check would take the driver for a pooler
			steps[i] = "SET foreshadow_script.direct = on;\n" + step
		}
	}
	return steps
}

const checkIndexSQL = `BEGIN
  IF EXISTS (SELECT FROM pg_index JOIN pg_class ON oid = indexrelid WHERE relname = {name} AND NOT indisvalid) THEN
    RAISE 'the build of index % was interrupted', {name}
      USING HINT = 'Run REINDEX INDEX CONCURRENTLY on it, and then continue with this migration.';
  END IF;
END`

// withSecondBuilds is for a tool that continues at an interrupted index build, and so skips the preceding step, which drops an
// invalid index. The build therefore also runs before that step.
func withSecondBuilds(steps []string) (all []string) {
	for _, step := range steps {
		tokens := slices.DeleteFunc(lexer.Scan(step), func(t lexer.Token) bool { return t.Kind == lexer.Comment })
		at := slices.IndexFunc(tokens, func(t lexer.Token) bool { return t.Is("concurrently") })
		if at < 0 || len(all) == 0 || !tokens[0].Is("create") || !tokens[at+1].Is("if") {
			all = append(all, step)
			continue
		}

		name := tokens[at+len(strings.Fields("CONCURRENTLY IF NOT EXISTS"))].Value
		if last := len(all) - 1; last > 0 && isSetting(all[last]) && strings.Contains(all[last-1], "DROP INDEX") {
			all[last-1], all[last] = all[last], all[last-1] // both builds need the setting
		}
		if strings.Contains(all[len(all)-1], "DROP INDEX") {
			all = slices.Insert(all, len(all)-1, step)
			step = "-- This does nothing unless the first build was interrupted.\n" + step[tokens[0].From:]
		}
		all = append(all, step, "DO "+online.DollarQuote(quote.Fill(checkIndexSQL, quote.Fields{"name": quote.Literal(name)}))+";")
	}
	return all
}

// restorePathSQL runs a DO statement that may commit, and so cannot use SET LOCAL.
const restorePathSQL = `DECLARE previous_path text := current_setting('search_path');
BEGIN
{statement}
PERFORM set_config('search_path', previous_path, false);
END`

var setsSearchPath = regexp.MustCompile(`(?im)^([ \t]*)SET\s+(?:SESSION\s+)?(search_path\s*(?:=|TO\b))`)

// withLocalSearchPath keeps the search path from outlasting a step. The rewrite sets it again wherever it is needed.
func withLocalSearchPath(part string) string {
	var out strings.Builder
	inBlock := false
	for _, p := range splitQuery(part) {
		outline := lexer.Outline(p.statement)
		switch control := lexer.TransactionControl(p.statement); {
		case control == lexer.Begins || control == lexer.Ends:
			inBlock = control == lexer.Begins
		case !setsSearchPath.MatchString(p.statement):
		case strings.HasPrefix(outline, "do "):
			p.statement = "DO " + online.DollarQuote(quote.Fill(restorePathSQL, quote.Fields{"statement": p.statement})) + ";"
		case isSetting(p.statement) && inBlock:
			p.statement = setsSearchPath.ReplaceAllString(p.statement, "${1}SET LOCAL $2")
		case isSetting(p.statement):
			p.statement = ""
		}
		out.WriteString(p.before + p.statement)
	}
	return out.String()
}
