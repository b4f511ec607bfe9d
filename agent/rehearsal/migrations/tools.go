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

// layout says where a tool looks for migrations.
type layout int

const (
	flat      layout = iota // the files of one directory
	nested                  // one subdirectory for each migration
	recursive               // all files below a directory
)

// afterCommit says how a tool continues if a migration ends the transaction that the tool has begun.
type afterCommit int

const (
	continuesOutside afterCommit = iota
	beginsAgain                  // JDBC begins a transaction for the next query
	reportsError                 // lib/pq refuses to commit without a transaction
)

// tool holds the rules of a migration tool, with its default settings. Functions that may be nil say so.
type tool struct {
	name string
	rule string // how the tool runs migrations, as a predicate for the report

	// marks reports whether a file shows that the directory belongs to the tool. isAmbiguous is set if other tools
	// use such files too. isAnonymous is set if the tool's files may have no mark, so that only its history table tells.
	marks       func(f *file) bool
	isAmbiguous bool
	isAnonymous bool

	layout   layout
	identify func(f *file) *migration // nil for a file that the tool does not run; sets key, version and description
	compare  func(a, b *migration) int
	open     func(r *reader) error                                   // reads the tool's settings; may be nil
	arrange  func(r *reader, all []*migration) ([]*migration, error) // changes the sorted list; may be nil

	history      string // the table, a key of ledger.Queries; empty if it cannot be read
	hasTextKeys  bool   // the table's keys are compared as text, so 01 differs from 1
	requireOrder bool   // the tool refuses a pending migration that precedes an applied one
	// verify compares a migration with its entry in the history table. It is nil if that has neither a description nor
	// a checksum.
	verify func(r *reader, m *migration, e ledger.Entry) (state, error)

	readsBOM        bool // the tool removes a byte order mark
	acceptsCopyData bool // the rows of COPY FROM STDIN may follow the statement
	parse           func(r *reader, m *migration, text string) ([]unit, error)
	surround        func(r *reader, units []unit) ([]unit, error) // adds the tool's own units; may be nil
	afterCommit     afterCommit

	// write returns the files that run steps outside the tool's transactions. next returns a new version on each call.
	// It is nil if the tool cannot do that.
	write         func(steps []string, next func() string) []File
	howToRunAlone string // how to run a statement outside a transaction, as a clause
}

// tools lists the tools in the order in which they are preferred if several recognize a directory.
var tools = []*tool{liquibase, goose, dbmate, sqlMigrate, flyway, prisma, diesel, sqlx, golangMigrate, atlas,
	nodePgMigrate, plain}

// Tools returns the names that Options.Tool accepts.
func Tools() (names []string) {
	for _, t := range tools {
		names = append(names, t.name)
	}
	slices.Sort(names)
	return names
}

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
	r.remark("migration tool: %s (%s); %s", r.tool.name, origin, rule)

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

// home returns the directory that the tool must read in order to find a migration.
func (t *tool) home(f *file) string {
	if t.layout == nested {
		return filepath.Dir(f.directory())
	}
	return f.directory()
}

// contentMatches returns a test for the lines of SQL files, whatever their encoding and their line ends.
func contentMatches(pattern string) func(*file) bool {
	line := regexp.MustCompile(`(?im)(^|\r)[ \t]*` + pattern)
	return func(f *file) bool {
		text, _ := decodeText(f.path, f.content) // the error is reported if the file is selected
		return line.MatchString(text)
	}
}

// numbered returns a tool's identify for names whose first group is a version number.
func numbered(pattern string) func(*file) *migration {
	name := regexp.MustCompile(pattern)
	return func(f *file) *migration {
		match := name.FindStringSubmatch(f.base())
		if match == nil {
			return nil
		}
		v := parseVersion(match[1])
		return &migration{key: v.String(), version: v}
	}
}

// runs reports whether a file has the name of one of the tool's migrations.
func (t *tool) runs(f *file) bool {
	m := t.identify(f)
	return m != nil && !m.isMisnamed
}

// misnamed returns a migration that stops the test, for a tool that rejects a directory with such a file.
func misnamed(f *file, tool string) *migration {
	return &migration{key: f.base(), isMisnamed: true, refusal: refuse(f.path, tool+" rejects the name of this file",
		"Begin it with a version number and an underscore, or move the file out of the directory.")}
}
