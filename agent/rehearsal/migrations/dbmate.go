package migrations

import (
	"regexp"
	"slices"
	"strings"
)

var dbmate = &tool{
	name:                "dbmate",
	rule:                "it sends each up section as one query, which holds its locks until the end, also with transaction:false",
	marks:               contentMatches(`--\s*migrate:(up|down)\b`),
	identify:            identifyDbmate,
	compare:             byName,
	history:             "schema_migrations",
	hasTextKeys:         true,
	parse:               parseDbmate,
	afterCommit:         reportsError,
	downSection:         dbmateDown,
	needsDown:           true,
	howToUndo:           "add a section that begins with -- migrate:down",
	write:               dbmateFormat.fileForEachStep,
	recordsInSearchPath: true,
	resumesAtStep:       true,
	howToRunAlone:       "put it into a separate file that begins with -- migrate:up transaction:false",
}

var dbmateFormat = format{name: "%s_safer.sql", header: "-- migrate:up transaction:false\n", step: "%s\n",
	downHeader: "\n-- migrate:down transaction:false\n"}

var (
	dbmateName   = regexp.MustCompile(`^(\d+).*\.sql$`)
	dbmateMarker = regexp.MustCompile(`(?m)^--[ \t]*migrate:(up|down)([ \t\r].*)?$`)
	dbmateDown   = regexp.MustCompile(`(?i)migrate\W*down`) // also misspelled
	lineComments = regexp.MustCompile(`(?m)^\s*--.*$`)
)

func identifyDbmate(f *file) *migration {
	match := dbmateName.FindStringSubmatch(f.base())
	if match == nil {
		return nil
	}
	return &migration{key: match[1], version: parseVersion(match[1])}
}

// parseDbmate returns the up or the down section. dbmate accepts several of each, but then fails to record the file's version twice.
func parseDbmate(r *reader, m *migration, text string) ([]unit, error) {
	markers := dbmateMarker.FindAllStringSubmatchIndex(text, -1)
	direction := func(marker []int) string { return text[marker[2]:marker[3]] }
	end := len(text)
	switch {
	case len(markers) == 2 && direction(markers[0]) == "up" && direction(markers[1]) == "down":
		end = markers[1][0]
	case len(markers) == 1 && direction(markers[0]) == "up" && !dbmateDown.MatchString(text):
		r.assume("deployments use dbmate 1; later versions refuse %s, because it lacks -- migrate:down", m.name)
	default:
		return nil, refuse(m.path, "dbmate needs one up section that is followed by one down section",
			"Write the lines -- migrate:up and -- migrate:down, in lower case and without indentation.")
	}

	marker := markers[0]
	head := text[:marker[0]]
	if strings.TrimSpace(lineComments.ReplaceAllString(head, "")) != "" {
		return nil, refuse(m.at(text, 0), "a statement precedes the up section of the migration",
			"Move it into that section. Only comments that begin with -- may precede it.")
	}

	if m.isDown {
		marker = markers[1]
		end = len(text)
		head = ""
	}
	isBare := slices.Contains(strings.Fields(text[marker[3]:marker[1]]), "transaction:false")
	return []unit{{queries: []string{text[marker[0]:end]}, line: strings.Count(text[:marker[0]], "\n"), commented: head,
		transaction: !isBare, forbidsTransaction: isBare}}, nil
}
