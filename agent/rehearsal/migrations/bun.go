package migrations

import (
	"regexp"
	"strings"
)

var bun = &tool{
	name: "bun",
	rule: "it sends each part of a file as one query, and runs a file named .tx.up.sql in one transaction",
	marks: func(f *file) bool {
		return bunTransactional.MatchString(f.path) || bunSplit.MatchString(f.content)
	},
	layout:        recursive,
	identify:      identifyGolangMigrate,
	compare:       compareBun,
	hasTextKeys:   true,
	parse:         parseBun,
	clearFailure:  "delete the failed migration from bun_migrations, unless the migrator has WithMarkAppliedOnSuccess",
	downFile:      dotDownFile,
	howToUndo:     "add a file of the same version whose name ends in .down.sql",
	write:         format{name: "%s_safer.up.sql", step: "%s\n--bun:split\n", downName: "%s_safer.down.sql"}.oneFile,
	howToRunAlone: "remove .tx from the file's name, and write --bun:split around the statement",
}

var (
	bunTransactional = regexp.MustCompile(`\.tx\.(up|down)\.sql$`)
	bunSplit         = regexp.MustCompile(`(?m)^--bun:split\r?$`)
)

// compareBun compares the numbers as text, so 10 precedes 9.
func compareBun(a, b *migration) int {
	return strings.Compare(leadingNumber.FindString(a.base()), leadingNumber.FindString(b.base()))
}

func parseBun(_ *reader, m *migration, text string) ([]unit, error) {
	return []unit{{queries: bunSplit.Split(text, -1), transaction: bunTransactional.MatchString(m.path)}}, nil
}
