package migrations

import (
	"path/filepath"
	"regexp"
	"strings"
)

var nodePgMigrate = &tool{
	name:        "node-pg-migrate",
	rule:        "it runs all pending files in one transaction",
	marks:       contentMatches(`--[\s-]*up\s+migration`),
	isAmbiguous: true,
	isAnonymous: true,
	identify:    identifyNodePgMigrate,
	compare:     byVersion,
	open: func(r *reader) error {
		r.runsAtOnce = true
		return nil
	},
	history:          "pgmigrations",
	hasTextKeys:      true,
	outOfOrderOption: "--no-check-order",
	upMarker:         nodeUpMarker,
	parse:            parseNodePgMigrate,
	downSection:      nodeDownMarker,
	howToUndo:        "add a section that begins with -- Down Migration",
	howToRunAlone:    "use a JavaScript migration that calls pgm.noTransaction()",
}

var (
	nodeUpMarker   = regexp.MustCompile(`(?im)(?:^|\r)\s*--[\s-]*up\s+migration`)
	nodeDownMarker = regexp.MustCompile(`(?im)(?:^|\r)\s*--[\s-]*down\s+migration`)
)

// identifyNodePgMigrate also returns numbered files that are not SQL, because the tool loads those as programs.
func identifyNodePgMigrate(f *file) *migration {
	m := &migration{key: strings.TrimSuffix(f.base(), filepath.Ext(f.path))}
	m.version = parseVersion(leadingNumber.FindString(f.base()))
	switch {
	case m.version == nil && f.isSQL():
		return misnamed(f, "node-pg-migrate")
	case m.version == nil:
		return nil
	case !f.isSQL():
		m.refusal = notSQL(f.path)
	}
	return m
}

// parseNodePgMigrate returns one of the sections, which may have either order. Without markers, the whole file runs forward.
func parseNodePgMigrate(_ *reader, m *migration, text string) ([]unit, error) {
	up := nodeUpMarker.FindStringIndex(text)
	down := nodeDownMarker.FindStringIndex(text)
	if m.isDown {
		if up != nil && up[0] > down[0] {
			text = text[:up[0]]
		}
		return []unit{{queries: []string{text[down[0]:]}, line: strings.Count(text[:down[0]], "\n")}}, nil
	}
	if up == nil && down != nil && hasStatement(text[down[0]:]) {
		return nil, refuse(m.at(text, down[1]), "node-pg-migrate would run this down section too",
			"Begin the file with the line -- Up Migration.")
	}
	if up == nil {
		return []unit{{queries: []string{text}}}, nil
	}

	head := text[:up[0]]
	section := text[up[0]:]
	if down != nil && down[0] > up[0] {
		section = text[up[0]:down[0]]
	} else if down != nil {
		head = text[:down[0]]
	}
	if hasStatement(head) {
		return nil, refuse(m.at(text, 0), "a statement precedes the up section of the migration", "Move it into that section.")
	}
	return []unit{{queries: []string{section}, line: strings.Count(text[:up[0]], "\n"), commented: head}}, nil
}
