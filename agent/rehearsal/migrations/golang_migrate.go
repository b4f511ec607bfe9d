package migrations

import (
	"strconv"

	"github.com/golang-migrate/migrate/v4/source"
)

var golangMigrate = &tool{
	name:        "golang-migrate",
	rule:        "it sends each file as one query, which holds its locks until the end of the file",
	marks:       func(f *file) bool { return f.isSQL() && identifyGolangMigrate(f) != nil },
	evidence:    commonNames,
	isAmbiguous: true,
	identify:    identifyGolangMigrate,
	compare:     byVersion,
	history:     "schema_migrations",
	parse: func(_ *reader, _ *migration, text string) ([]unit, error) {
		return []unit{{queries: []string{text}}}, nil
	},
	clearFailure:  "run migrate force with the version of the last migration that succeeded",
	downFile:      dotDownFile,
	howToUndo:     "add a file of the same version whose name ends in .down.sql",
	write:         format{name: "%s_safer.up.sql", step: "%s\n", downName: "%s_safer.down.sql"}.fileForEachStep,
	resumesAtStep: true,
	howToRunAlone: "put it into a separate file",
}

func identifyGolangMigrate(f *file) *migration {
	parsed, err := source.Parse(f.base())
	if err != nil || parsed.Direction != source.Up {
		return nil
	}

	key := strconv.FormatUint(uint64(parsed.Version), 10)
	return &migration{key: key, version: parseVersion(key)}
}
