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

var prismaThatSplits = release{"7.4", "Prisma 7.4 or later"}

var prisma = &tool{
	name: "prisma",
	rule: "from version 7.4, it commits each statement if it can parse the file; otherwise it sends the file as one query, " +
		"which holds its locks until the end",
	releases: []release{prismaThatSplits, {"", "Prisma before 7.4"}},
	marks: func(f *file) bool {
		m := identifyPrisma(f)
		return m != nil && prismaDirectory.MatchString(m.key)
	},
	evidence: typicalNames,
	layout:   nested,
	identify: identifyPrisma,
	compare:  func(a, b *migration) int { return compareNaturally(a.key, b.key) },
	open: func(r *reader) error {
		r.isOrderUncertain = true // its versions differ in how they sort
		r.ignoresChanges = true   // prisma migrate deploy only warns
		return r.refusePrisma8()
	},
	history:             "_prisma_migrations",
	hasTextKeys:         true,
	verify:              verifyPrisma,
	parse:               parsePrisma,
	clearFailure:        "run prisma migrate resolve --rolled-back with the name of the failed migration",
	downFile:            nestedDownFile,
	howToUndo:           "write down.sql beside it with prisma migrate diff",
	write:               format{name: "%s_safer/migration.sql", step: "%s\n", downName: "%s_safer/down.sql"}.fileForEachStep,
	recordsInSearchPath: true,
	resumesAtStep:       true,
	howToRunAlone:       "put it into a separate migration",
}

const hintPrisma8 = "Test the tool itself: foreshadow test --instance NAME -- npx prisma db migrate --no-advance-ref"

// refusePrisma8 finds the SQL files that an upgraded project has kept. They are all applied, so any new migration would pass.
func (r *reader) refusePrisma8() error {
	if r.toolVersion != nil && r.toolVersion.low.compare(parseVersion("8")) < 0 {
		return nil
	}
	isVersion8 := r.toolVersion != nil
	for versions := range declaredVersions(r.Path, "prisma") {
		isVersion8 = isVersion8 || versions.low.compare(parseVersion("8")) >= 0
		break // the nearest one decides
	}
	if !isVersion8 {
		return nil
	}
	return refuse(r.Path, "the project uses Prisma 8, which does not run these files",
		"If Prisma 7 still deploys them, give --tool prisma@7. "+hintPrisma8)
}

var prismaDirectory = regexp.MustCompile(`^\d+_|^\d{14}$`)

func identifyPrisma(f *file) *migration {
	if f.base() != "migration.sql" {
		return nil
	}
	name := filepath.Base(f.directory())
	return &migration{key: name, version: parseVersion(name)}
}

// verifyPrisma does not compare the shorter checksum of Prisma's early versions.
func verifyPrisma(_ *reader, m *migration, e ledger.Entry) (state, error) {
	if len(e.Checksum) != 2*sha256.Size {
		return unverified, nil
	}
	return compareChecksum(e, sha256Checksums(m.content)...), nil
}

// sha256Checksums returns the checksums of a text with either kind of line ends.
func sha256Checksums(text string) (checksums []string) {
	unix := strings.ReplaceAll(text, "\r\n", "\n")
	for _, form := range []string{text, unix, strings.ReplaceAll(unix, "\n", "\r\n")} {
		checksums = append(checksums, fmt.Sprintf("%x", sha256.Sum256([]byte(form))))
	}
	return checksums
}

// Prisma splits a file with the library sqlparser, which knows only a part of PostgreSQL's grammar. These patterns
// describe the outlines of statements, as observed with its versions 0.61 and 0.64.
var (
	// prismaRejects matches statements that neither version parses.
	prismaRejects = regexp.MustCompile(`^(do|reindex|cluster|set constraints|alter sequence|drop index concurrently|` +
		`alter index if|create statistics) `)
	// prismaAccepts matches the kinds that both parse, unless they have a clause of prismaMayReject.
	prismaAccepts = regexp.MustCompile(`^(select|insert|update|delete|with|truncate|begin|commit|set|reset|grant|revoke|analyze|` +
		`alter (table|type|index)|comment on (table|column)|` +
		`(create|drop)( or replace| unique| materialized)? (table|index|view|type|schema|extension|sequence|function|trigger|policy)) `)
	prismaMayReject = regexp.MustCompile(` ((unique|key) using index|exclude|set (schema|statistics|storage|tablespace)|` +
		`(attach|detach) partition|\( like|no inherit|atomic|setof|collate|increment|alter constraint|identity|include|on only|` +
		`(re)?set \() `)
)

func parsePrisma(r *reader, m *migration, text string) ([]unit, error) {
	u := unit{queries: []string{text}}
	pieces := slices.DeleteFunc(splitQuery(text), piece.isEmpty)
	if r.reading.release != prismaThatSplits || len(pieces) < 2 || m.isDown { // prisma db execute does not split a file
		return []unit{u}, nil
	}

	isCertain := true
	needsSplitting := false
	for _, p := range pieces {
		outline := lexer.Outline(p.statement)
		if prismaRejects.MatchString(outline) {
			r.remark("%s: Prisma cannot parse this statement, so it sends the file as one query", m.at(text, p.offset))
			return []unit{u}, nil
		}
		isCertain = isCertain && prismaAccepts.MatchString(outline) && !prismaMayReject.MatchString(outline)
		needsSplitting = needsSplitting || lexer.RunsAlone(p.statement)
	}

	if !isCertain && needsSplitting { // as one query, the file ends with an error, which its author would have seen
		r.assume("Prisma can parse %s; otherwise it sends the file as one query, which fails", m.name)
		isCertain = true
	}
	u.byStatement = isCertain || !r.inDoubt("Prisma can parse "+m.name, "Prisma cannot parse "+m.name+", and sends it as one query")
	return []unit{u}, nil
}
