package migrations

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/lexer"
)

var prisma = &tool{
	name: "prisma",
	rule: "before version 7.4, it sends each file as one query, which holds its locks until the end of the file",
	marks: func(f *file) bool {
		m := identifyPrisma(f)
		return m != nil && prismaDirectory.MatchString(m.key)
	},
	layout:   nested,
	identify: identifyPrisma,
	compare:  byKey,
	open: func(r *reader) error {
		r.isOrderUncertain = true // its versions differ in how they sort
		return nil
	},
	history:       "_prisma_migrations",
	hasTextKeys:   true,
	verify:        verifyPrisma,
	parse:         parsePrisma,
	write:         fileForEachStep("%s_safer/migration.sql", "%s\n"),
	howToRunAlone: "put it into a separate migration",
}

var prismaDirectory = regexp.MustCompile(`^\d+_|^\d{14}$`)

func identifyPrisma(f *file) *migration {
	if f.base() != "migration.sql" {
		return nil
	}
	name := filepath.Base(f.directory())
	return &migration{key: name, version: parseVersion(name)}
}

// verifyPrisma accepts either kind of line ends, as Prisma does. Its early versions stored a shorter checksum.
func verifyPrisma(_ *reader, m *migration, e ledger.Entry) (state, error) {
	if len(e.Checksum) != 2*sha256.Size {
		return unverified, nil
	}
	checksum := func(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }
	unix := strings.ReplaceAll(m.content, "\r\n", "\n")
	return compareChecksum(e, checksum(m.content), checksum(unix), checksum(strings.ReplaceAll(unix, "\n", "\r\n"))), nil
}

func parsePrisma(r *reader, m *migration, text string) ([]unit, error) {
	pieces := splitQuery(text)
	i := slices.IndexFunc(pieces, func(p piece) bool { return lexer.RunsAlone(p.statement) })
	if i >= 0 && countStatements(pieces) > 1 && r.Transactions == AsTool {
		return nil, refuse(m.at(text, pieces[i].offset), "whether this statement can run beside others depends on Prisma's version",
			"Put it into a separate migration. "+hintCommand)
	}
	return []unit{{queries: []string{text}}}, nil
}
