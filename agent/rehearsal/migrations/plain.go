package migrations

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/lexer"
)

// plain stands for SQL files that belong to no known tool, such as scripts for psql.
var plain = &tool{
	name:            "plain",
	rule:            "each file runs in one transaction, or statement by statement if it cannot",
	marks:           func(*file) bool { return false },
	isAmbiguous:     true,
	layout:          recursive,
	identify:        identifyPlain,
	compare:         comparePlain,
	readsBOM:        true,
	acceptsCopyData: true,
	parse:           parsePlain,
	downFile:        sqlExtension,
	howToUndo:       "add a file beside it whose name ends in .down.sql instead of .sql",
}

// identifyPlain returns the keys under which any tool might have recorded a file.
func identifyPlain(f *file) *migration {
	if !f.isSQL() {
		return nil
	}

	name := f.base()
	if directory := filepath.Base(f.directory()); parseVersion(name) == nil && f.relative != name {
		if parseVersion(directory) != nil {
			name = directory
		}
	}
	v := plainVersion(name)
	return &migration{key: cmp.Or(v.String(), name), version: v, aliases: []string{name, strings.TrimSuffix(name, ".sql")}}
}

// plainVersion also reads the version of Refinery's U1__a.sql.
func plainVersion(name string) version {
	if flywayUndo.MatchString(name) {
		return parseVersion("V" + name[1:])
	}
	return parseVersion(name)
}

func comparePlain(a, b *migration) int {
	return cmp.Or(plainVersion(a.relative).compare(plainVersion(b.relative)), compareNaturally(a.relative, b.relative))
}

// noTransaction matches the directives of tools that have no other mark, such as tern and yoyo.
var noTransaction = regexp.MustCompile(`(?im)^--+\s*(atlas:txmode\s+none|no-transaction|tern: disable-tx|transactional:\s*false)\b`)

func parsePlain(r *reader, m *migration, text string) ([]unit, error) {
	u := unit{queries: []string{repairComments(text)}, byStatement: true, forbidsTransaction: noTransaction.MatchString(text)}

	pieces := splitQuery(text)
	controls := slices.ContainsFunc(pieces, func(p piece) bool { return lexer.TransactionControl(p.statement) != lexer.NoControl })
	runsAlone := slices.ContainsFunc(pieces, func(p piece) bool {
		return lexer.RunsAlone(p.statement) || lexer.CommitsInside(p.statement)
	})
	u.transaction = !u.forbidsTransaction && !controls && !runsAlone
	if runsAlone && countStatements(pieces) > 1 && !u.forbidsTransaction && r.Transactions == AsTool {
		r.remark("%s ran statement by statement, as with psql; it fails with a tool that sends a file as one query or "+
			"in a transaction", m.name)
	}
	return []unit{u}, nil
}
