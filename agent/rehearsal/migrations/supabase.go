package migrations

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/lexer"
)

// The Supabase CLI sends the statements of a file in a pipeline, which is a transaction but not a transaction block.
// From 2.109, it interrupts that for statements such as CREATE INDEX CONCURRENTLY. Up to 2.114, it used BEGIN instead.
var (
	currentSupabase   = release{"2.115", "the Supabase CLI 2.115 or later"}
	supabaseWithBlock = release{"2.109", "the Supabase CLI 2.109 to 2.114"}
	earlySupabase     = release{"", "the Supabase CLI before 2.109"}
)

var supabase = &tool{
	name:        "supabase",
	rule:        "it runs each file in one transaction; from version 2.109, CONCURRENTLY and VACUUM interrupt that",
	releases:    []release{currentSupabase, supabaseWithBlock, earlySupabase},
	marks:       isSupabaseMigration,
	evidence:    commonNames,
	isAmbiguous: true,
	identify:    identifySupabase,
	compare:     byName,
	open: func(r *reader) error {
		r.ignoresChanges = true
		return nil
	},
	history:          "schema_migrations",
	historySchema:    "supabase_migrations",
	hasTextKeys:      true,
	outOfOrderOption: "--include-all",
	verify:           verifySupabase,
	readsBOM:         true,
	parse:            parseSupabase,
	surround:         resetSupabaseSettings,
	// Settings do not outlast a file. With a COMMIT around each step, every version runs the steps separately.
	write:         format{name: "%s_safer.sql", header: "COMMIT;\n", step: "\n%s\nCOMMIT;\n"}.oneFile,
	howToRunAlone: "put it into a separate file",
}

var (
	supabaseName = regexp.MustCompile(`^(\d+)_(.*)\.sql$`)
	// supabaseRunsAlone matches the outlines of the statements that the CLI runs outside the file's transaction.
	supabaseRunsAlone = regexp.MustCompile(`^((create( unique)?|drop) index concurrently|reindex .*concurrently|vacuum|` +
		`alter system|cluster) `)
	commentBeforeCR = regexp.MustCompile(`(^|\r)--[^\n]*\r[^\r\n]`)
)

const supabaseNoTransaction = "-- pg-delta: transaction=false"

func isSupabaseDirectory(path string) bool {
	return strings.HasSuffix(filepath.ToSlash(path), "/supabase/migrations")
}

func isSupabaseMigration(f *file) bool {
	return isSupabaseDirectory(f.directory()) && supabaseName.MatchString(f.base())
}

func identifySupabase(f *file) *migration {
	match := supabaseName.FindStringSubmatch(f.base())
	if match == nil {
		return nil
	}
	return &migration{key: match[1], version: parseVersion(match[1]), description: match[2]}
}

func verifySupabase(_ *reader, m *migration, e ledger.Entry) (state, error) {
	if e.Name != "" && e.Name != m.description {
		return renamed, nil
	}
	return unverified, nil
}

// parseSupabase returns a unit for each part of the file that the CLI sends together.
func parseSupabase(r *reader, m *migration, text string) (units []unit, err error) {
	release := r.reading.release
	if isUTF16(m.content) || release == earlySupabase && strings.HasPrefix(m.content, byteOrderMark) {
		return nil, refuseEncoding(m.file, r.tool)
	}

	if commentBeforeCR.MatchString(text) {
		return nil, refuse(m.path, "the Supabase CLI does not end a comment at a carriage return", "Save it with LF or CRLF line ends.")
	}

	pieces := splitQuery(text)
	controlsTransaction := slices.ContainsFunc(pieces, func(p piece) bool {
		control := lexer.TransactionControl(p.statement)
		return control == lexer.Begins || control == lexer.Ends
	})
	if release == currentSupabase && (controlsTransaction || strings.HasPrefix(text, supabaseNoTransaction)) {
		return []unit{{queries: []string{text}, byStatement: true}}, nil
	}

	var part strings.Builder
	line := 0
	endPart := func(hasTransaction bool) {
		u := unit{queries: []string{part.String()}, line: line}
		line += strings.Count(part.String(), "\n")
		if release == supabaseWithBlock {
			u.transaction = hasTransaction
			u.byStatement = true
		} else {
			u.isPipeline = true
		}
		if part.Len() > 0 {
			units = append(units, u)
		}
		part.Reset()
	}

	beginsTransaction := true
	for _, p := range pieces {
		isAlone := supabaseRunsAlone.MatchString(lexer.Outline(p.statement))
		if release == earlySupabase { // the server commits such a statement at once if it begins a pipeline's transaction
			isAlone = lexer.RunsAlone(p.statement) && beginsTransaction
		}
		if isAlone {
			endPart(true)
		}
		part.WriteString(p.before + p.statement)
		if isAlone {
			endPart(false)
		}
		beginsTransaction = isAlone || lexer.TransactionControl(p.statement) == lexer.Ends
	}
	endPart(true)
	return units, nil
}

var changesSetting = regexp.MustCompile(`(?i)(^|[\s;])set\s|set_config`)

// resetSupabaseSettings adds the RESET ALL that precedes each file, where an earlier file may have changed a setting.
func resetSupabaseSettings(_ *reader, units []unit) (all []unit, err error) {
	for i, u := range units {
		if i > 0 && units[i-1].source != u.source && changesSetting.MatchString(units[i-1].source.content) {
			all = append(all, unit{source: u.source, queries: []string{"RESET ALL"}})
		}
		all = append(all, u)
	}
	return all, nil
}
