package migrations

import (
	"regexp"
	"strings"
)

var bun = &tool{
	name: "bun",
	rule: "it sends each part of a file as one query, and runs a file named .tx.up.sql in one transaction",
	marks: func(f *file) bool {
		return strings.HasSuffix(f.path, bunTransactional) || bunSplit.MatchString(f.content)
	},
	layout:        recursive,
	identify:      identifyGolangMigrate,
	compare:       byVersion,
	parse:         parseBun,
	write:         oneFile("%s_safer.up.sql", "", "%s\n--bun:split\n"),
	howToRunAlone: "remove .tx from the file's name, and write --bun:split around the statement",
}

const bunTransactional = ".tx.up.sql"

var bunSplit = regexp.MustCompile(`(?m)^--bun:split\r?$`)

func parseBun(_ *reader, m *migration, text string) ([]unit, error) {
	return []unit{{queries: bunSplit.Split(text, -1), transaction: strings.HasSuffix(m.path, bunTransactional)}}, nil
}
