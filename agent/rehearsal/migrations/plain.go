package migrations

import (
	"cmp"
	"path/filepath"
	"regexp"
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
	skipsDownFiles:  true,
	identify:        identifyPlain,
	compare:         comparePlain,
	readsBOM:        true,
	acceptsCopyData: true,
	parse:           parsePlain,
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
	v := parseVersion(name)
	return &migration{key: cmp.Or(v.String(), name), version: v, aliases: []string{name, strings.TrimSuffix(name, ".sql")}}
}

func comparePlain(a, b *migration) int {
	return cmp.Or(parseVersion(a.relative).compare(parseVersion(b.relative)), compareNaturally(a.relative, b.relative))
}

// noTransaction matches the directives of tools that have no other mark, such as tern and yoyo.
var noTransaction = regexp.MustCompile(`(?im)^--+\s*(atlas:txmode\s+none|no-transaction|tern: disable-tx|transactional:\s*false)\b`)

func parsePlain(_ *reader, _ *migration, text string) ([]unit, error) {
	u := unit{queries: []string{repairComments(text)}, byStatement: true, forbidsTransaction: noTransaction.MatchString(text)}
	u.transaction = !u.forbidsTransaction
	for _, p := range splitQuery(text) {
		if lexer.TransactionControl(p.statement) != lexer.NoControl || lexer.RunsAlone(p.statement) {
			u.transaction = false
		}
	}
	return []unit{u}, nil
}
