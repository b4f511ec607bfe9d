package migrations

import (
	"regexp"
	"strings"
)

var atlas = &tool{
	name:          "atlas",
	rule:          "it runs each file in one transaction, unless the file says atlas:txmode none",
	marks:         func(f *file) bool { return f.base() == "atlas.sum" },
	identify:      identifyAtlas,
	compare:       byName,
	parse:         parseAtlas,
	write:         oneFile("%s_safer.sql", "-- atlas:txmode none\n", "\n%s\n"),
	howToRunAlone: "begin the file with -- atlas:txmode none and an empty line",
}

var (
	// atlasNoTransaction matches the directive in the first lines of a file, which an empty line must follow.
	atlasNoTransaction = regexp.MustCompile(`^(--.*\n)*-- ?atlas:txmode +none *\n(--.*\n)*[ \t]*\n`)
	atlasUnsupported   = regexp.MustCompile(`(?m)^-- ?atlas:(delimiter|checkpoint|assert|txtar)\b`)
)

func identifyAtlas(f *file) *migration {
	if !strings.HasSuffix(f.path, ".sql") {
		return nil
	}
	key, _, _ := strings.Cut(f.base(), "_")
	return &migration{key: key, version: parseVersion(key)}
}

func parseAtlas(_ *reader, m *migration, text string) ([]unit, error) {
	if at := atlasUnsupported.FindStringIndex(text); at != nil {
		return nil, refuse(m.at(text, at[0]), "this directive of Atlas is not supported", hintCommand)
	}
	isBare := atlasNoTransaction.MatchString(text)
	return []unit{{queries: []string{text}, byStatement: true, transaction: !isBare, forbidsTransaction: isBare}}, nil
}
