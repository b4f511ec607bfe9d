package migrations

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/sqlerr"
)

// chooseTool sets the tool and the directory that it reads.
func (r *reader) chooseTool() (err error) {
	origin := "as --tool says"
	if r.Tool == "" {
		if r.tool, origin, err = r.recognizeTool(); err != nil {
			return err
		}
	} else if i := slices.IndexFunc(tools, func(t *tool) bool { return strings.EqualFold(t.name, r.Tool) }); i >= 0 {
		r.tool = tools[i]
	} else {
		return sqlerr.New(sqlerr.InvalidParameterValue, "unknown migration tool %q", r.Tool).
			WithHint("Give one of %s.", strings.Join(Tools(), ", "))
	}

	r.plan.tool = r.tool
	r.plan.Tool = r.tool.name
	rule := r.tool.rule
	if r.Transactions != AsTool {
		rule = "its transactions are replaced by those that the options of the test ask for"
	}
	if r.tool != plain || !r.isSingle {
		r.remark("migration tool: %s (%s); %s", r.tool.name, origin, rule)
	}

	r.root = r.Path
	if first := cmp.Or(r.topmost(r.tool.marks), r.topmost(r.tool.runs)); first != nil && r.tool.layout != recursive {
		r.root = r.tool.home(first)
	}
	if r.tool.open != nil {
		return r.tool.open(r)
	}
	return nil
}

// recognizeTool chooses a tool by the files. If several fit, the history table on the instance decides.
func (r *reader) recognizeTool() (chosen *tool, origin string, err error) {
	if err := r.checkToolIsSupported(); err != nil {
		return nil, "", err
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

	chosen, origin = plain, "none was recognized; --tool names one"
	if len(candidates) > 0 {
		chosen, origin = candidates[0], "recognized by "+marked[candidates[0]].relative
	}
	for _, t := range tools {
		fits := t.isAnonymous && r.topmost(t.runs) != nil
		if fits && chosen.isAmbiguous && marked[t] == nil {
			candidates = append(candidates, t)
		}
	}
	if len(candidates) == 0 || len(candidates) == 1 && chosen != plain {
		return chosen, origin, nil
	}

	tables, err := r.Instance.HistoryTables()
	if err != nil {
		return nil, "", err
	}
	for _, t := range candidates {
		if slices.Contains(tables, t.history) {
			return t, "recognized by its files and its table " + t.history, nil
		}
	}
	return chosen, origin, nil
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

// unsupportedTools lists other tools, each with a pattern for the path of a file that only they have. Their transactions or
// their choice of files differ from those of plain files.
var unsupportedTools = []struct {
	name string
	path *regexp.Regexp
	hint string
}{
	{"Drizzle", regexp.MustCompile(`(^|/)meta/_journal\.json$|(^|/)\d+_[^/]*/snapshot\.json$`),
		"Give --tool plain --single-transaction to run the files in the order of their names. " + hintCommand},
	{"Sqitch", regexp.MustCompile(`(^|/)sqitch\.plan$`), hintCommand},
	{"Bun", regexp.MustCompile(`\.tx\.up\.sql$`), hintCommand},
}

// checkToolIsSupported refuses the directory of a tool whose rules are not implemented.
func (r *reader) checkToolIsSupported() error {
	for _, t := range unsupportedTools {
		if f := r.topmost(func(f *file) bool { return t.path.MatchString(f.relative) }); f != nil {
			return refuse(f.path, "the directory belongs to "+t.name+", whose rules --migration does not follow", t.hint)
		}
	}
	return nil
}
