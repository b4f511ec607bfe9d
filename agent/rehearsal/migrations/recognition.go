package migrations

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/sqlerr"
)

// chooseTool sets the tool and the directory that it reads.
func (r *reader) chooseTool() (err error) {
	origin := "as --tool says"
	if r.Tool == "" {
		origin, err = r.recognizeTool()
	} else {
		err = r.parseToolOption()
	}
	if r.isFallback {
		origin = "no other fits"
	}
	if err != nil {
		return err
	}

	r.plan.tool = r.tool
	r.plan.Tool = r.tool.name
	r.plan.ClearFailure = r.tool.clearFailure
	rule := r.tool.rule
	if r.Transactions != AsTool {
		rule = "its transactions are replaced by those that the options of the test ask for"
	}
	if r.tool != plain || !r.isSingle {
		r.remark("migration tool: %s (%s); %s", r.tool.name, origin, rule)
	}

	r.historyName = r.tool.history
	r.historySchema = r.tool.historySchema
	r.root = r.Path
	if first := cmp.Or(r.topmost(r.tool.marks), r.topmost(r.tool.runs)); first != nil && r.tool.layout != recursive {
		r.root = r.tool.home(first)
	}
	if r.tool.open != nil {
		return r.tool.open(r)
	}
	return nil
}

// parseToolOption sets the tool and its version from Options.Tool.
func (r *reader) parseToolOption() error {
	name, written, hasVersion := strings.Cut(r.Tool, "@")
	i := slices.IndexFunc(tools, func(t *tool) bool { return strings.EqualFold(t.name, name) })
	if i < 0 {
		return sqlerr.New(sqlerr.InvalidParameterValue, "unknown migration tool %q", name).
			WithHint("Give one of %s.", strings.Join(Tools(), ", "))
	}
	r.tool = tools[i]

	if versions, ok := parseVersionRange(written); ok {
		r.toolVersion = &versions
	} else if hasVersion {
		return sqlerr.New(sqlerr.InvalidParameterValue, "invalid version %q of migration tool %s", written, name).
			WithHint("Give its numbers, as in --tool prisma@7.4.")
	}
	return nil
}

// recognizeTool chooses a tool by the files. If several fit, the history table on the instance decides.
func (r *reader) recognizeTool() (origin string, err error) {
	if f := r.topmost(func(f *file) bool { return f.base() == "sqitch.plan" }); f != nil {
		return "", refuse(f.path, "the directory belongs to Sqitch, whose plan --migration does not follow",
			"Give the new script of the directory deploy to --migration. "+hintCommand)
	}

	if f := r.topmost(func(f *file) bool { return f.base() == "ops.json" }); f != nil {
		return "", refuse(f.path, "the directory belongs to Prisma 8, whose migrations --migration does not read", hintPrisma8)
	}

	marked := map[*tool]*file{}
	var candidates []*tool
	for _, t := range tools {
		if marked[t] = r.topmost(t.marks); marked[t] != nil {
			candidates = append(candidates, t)
		}
	}
	depth := func(t *tool) int { return strings.Count(t.home(marked[t]), string(filepath.Separator)) }
	slices.SortStableFunc(candidates, func(a, b *tool) int { return cmp.Compare(depth(a), depth(b)) })

	r.tool, origin = plain, "none was recognized; --tool names one"
	if len(candidates) > 0 {
		r.tool, origin = candidates[0], "recognized by "+marked[candidates[0]].relative
	}
	for _, t := range tools {
		fits := t.isAnonymous && r.topmost(t.runs) != nil
		if fits && r.tool.isAmbiguous && marked[t] == nil {
			candidates = append(candidates, t)
		}
	}
	if len(candidates) == 0 || len(candidates) == 1 && r.tool != plain && r.tool.evidence == ownMarks {
		return origin, nil
	}

	tables, err := r.Instance.Tables(ledger.Formats())
	if err != nil {
		return "", err
	}
	confirmed := slices.DeleteFunc(candidates, func(t *tool) bool { return !slices.ContainsFunc(tables, t.owns) })
	if len(confirmed) > 0 {
		r.tool, origin = confirmed[0], "recognized by its files and its table "+confirmed[0].history
	}
	r.isGuess = r.tool.evidence != ownMarks && len(confirmed) != 1
	return origin, nil
}

// owns reports whether a table shows that the tool migrates the database.
func (t *tool) owns(table ledger.Table) bool {
	if t.historySchema != "" {
		return table.Name == t.history && (table.Schema == t.historySchema || t.evidence == ownMarks)
	}
	// In another schema, the table of a tool with common names is more likely that of another service.
	return table.Name == t.history && (table.InSearchPath || t.evidence == typicalNames)
}

// topmost returns the first of the matching files that are nearest to Options.Path, or nil.
func (r *reader) topmost(matches func(*file) bool) (first *file) {
	for _, f := range r.files {
		isHigher := first == nil || strings.Count(f.relative, "/") < strings.Count(first.relative, "/")
		if isHigher && matches(f) {
			first = f
		}
	}
	return first
}

// contentMatches returns a test for the lines of SQL files, whatever their encoding and their line ends.
func contentMatches(pattern string) func(*file) bool {
	line := regexp.MustCompile(`(?im)(^|\r)[ \t]*` + pattern)
	return func(f *file) bool {
		text, _ := decodeText(f.path, f.content) // the error is reported if the file is selected
		return line.MatchString(text)
	}
}
