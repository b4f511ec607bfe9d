package migrations

import (
	"cmp"
	"hash/crc32"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/htmlindex"

	"foreshadow/agent/postgres/ledger"
	"foreshadow/sql/lexer"
)

var flyway = &tool{
	name:             "flyway",
	rule:             "it runs each file in one transaction, unless all its statements need none",
	marks:            func(f *file) bool { return strings.Contains(f.base(), "__") && identifyFlyway(f) != nil },
	evidence:         typicalNames,
	layout:           recursive,
	identify:         identifyFlyway,
	compare:          func(a, b *migration) int { return cmp.Or(compareVersions(a, b), byKey(a, b)) },
	open:             openFlyway,
	history:          "flyway_schema_history",
	outOfOrderOption: "outOfOrder=true",
	verify:           verifyFlyway,
	readsBOM:         true,
	acceptsCopyData:  true,
	parse:            func(r *reader, m *migration, text string) ([]unit, error) { return r.parseFlyway(m.file, text) },
	surround:         addFlywayCallbacks,
	usesJDBC:         true,
	afterCommit:      beginsAgain,
	clearFailure:     "run flyway repair",
	downFile:         flywayUndo,
	howToUndo:        "add a file of the same version whose name begins with U",
	write:            writeFlyway,
	howToRunAlone:    "put it into a separate file, with executeInTransaction=false in its .conf file",
}

// flywayName matches versioned and repeatable migrations. Baseline migrations do not apply to a database that has tables.
var flywayName = regexp.MustCompile(`^(V\d+(?:[._]\d+)*|R)(?:__(.*))?\.(?i:sql)$`)

func identifyFlyway(f *file) *migration {
	match := flywayName.FindStringSubmatch(f.base())
	if match == nil {
		return nil
	}

	m := &migration{version: parseVersion(match[1]), description: strings.ReplaceAll(match[2], "_", " ")}
	m.key = cmp.Or(m.version.String(), "R__"+m.description)
	return m
}

func verifyFlyway(r *reader, m *migration, e ledger.Entry) (state, error) {
	text, err := decodeText(m.path, m.content)
	if err != nil {
		return 0, err
	}
	checksums := []string{flywayChecksum(text)}
	if encoding, err := htmlindex.Get(r.flywaySetting("encoding")); err == nil {
		decoded, _ := encoding.NewDecoder().String(m.content) // an invalid file has no matching checksum
		checksums = append(checksums, flywayChecksum(decoded))
	}
	result := compareChecksum(e, checksums...)

	if m.version != nil {
		shortened, isShortened := strings.CutSuffix(e.Name, "...")
		isSame := e.Name == "" || e.Name == m.description || isShortened && strings.HasPrefix(m.description, shortened)
		if !isSame {
			return renamed, nil
		}
		return result, nil
	}

	// The checksum of a repeatable migration may include the values of its placeholders.
	replaced, err := r.replacePlaceholders(m.file, text, nil)
	if result == unchanged || err == nil && e.Checksum == flywayChecksum(replaced) {
		return unchanged, nil
	}
	return runsAgain, nil
}

var lineEnds = strings.NewReplacer("\r", "", "\n", "")

func flywayChecksum(text string) string {
	return strconv.Itoa(int(int32(crc32.ChecksumIEEE([]byte(lineEnds.Replace(text))))))
}

// flywayRunsAlone matches the first words of the statements that Flyway runs without a transaction. It does not know
// all that need that.
var flywayRunsAlone = regexp.MustCompile(`^((create|drop) (database|tablespace|subscription)|alter system|vacuum|` +
	`discard all|reindex( verbose)? (schema|database|system)|(create|drop)( unique)? index (?P<concurrently>concurrently)) `)

func (r *reader) parseFlyway(f *file, text string) ([]unit, error) {
	own := r.readScriptSettings(f)
	text, err := r.replacePlaceholders(f, text, own)
	if err != nil {
		return nil, err
	}
	u := unit{source: f, queries: []string{text}, byStatement: true}

	var alone []piece
	pieces := splitQuery(text)
	for _, p := range pieces {
		match := flywayRunsAlone.FindStringSubmatch(lexer.Outline(p.statement))
		if match == nil {
			continue
		}
		alone = append(alone, p)

		waitsForTransactions := match[flywayRunsAlone.SubexpIndex("concurrently")] != ""
		if waitsForTransactions && !r.flywayMayHave("postgresql.transactional.lock", "false", f.relative+" waits forever") {
			return nil, refuse(u.place(0, p.offset), "this statement would wait forever for the transaction that holds Flyway's lock",
				"Set flyway.postgresql.transactional.lock=false, or FLYWAY_POSTGRESQL_TRANSACTIONAL_LOCK=false, here and for deployments.")
		}
	}

	setting, isSet := own["executeintransaction"]
	switch {
	case isSet:
		u.transaction = strings.EqualFold(setting, "true")
	case r.flywayHas("executeInTransaction", "false"):
	case len(alone) > 0 && len(alone) < countStatements(pieces) && !r.flywayMayHave("mixed", "true", "it refuses "+f.relative):
		return nil, refuse(u.place(0, alone[0].offset), "Flyway refuses this statement beside others that run in a transaction",
			"Put it into a separate file, or set executeInTransaction=false in "+f.base()+".conf.")
	default:
		u.transaction = len(alone) == 0
	}

	u.forbidsTransaction = !u.transaction
	if u.forbidsTransaction && r.runsAtOnce {
		r.reading.sharesCommit = false
		r.assume("each file has its own transaction despite Flyway's setting group, because %s cannot run in one", f.relative)
	}
	return []unit{u}, nil
}

func writeFlyway(steps []step, next func() string) (files []File) {
	const header = "-- CONCURRENTLY also needs flyway.postgresql.transactional.lock=false.\n"
	f := format{name: "V%s__safer.sql", header: header, step: "\n%s\n", downName: "U%s__safer.sql", downHeader: header}
	for _, script := range f.oneFile(steps, next) {
		settings := File{Name: script.Name + ".conf", Text: "executeInTransaction=false\nplaceholderReplacement=false\n"}
		files = append(files, script, settings)
	}
	return files
}
