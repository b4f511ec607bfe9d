//go:build migrationtools

package release

import (
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strconv"
	"strings"
)

// generator writes random migrations, with the mistakes and the unusual forms that people write.
type generator struct {
	*rand.Rand
	tool   realTool
	isTame bool // writes only what every tool runs without an error
	labels int
}

// rarely is true once in n calls, unless the generator is tame.
func (g *generator) rarely(n int) bool { return !g.isTame && g.IntN(n) == 0 }

// usually returns its first argument, or rarely one of the others.
func (g *generator) usually(usual string, others ...string) string {
	if g.rarely(7) {
		return others[g.IntN(len(others))]
	}
	return usual
}

// directory returns the files of a first deployment, and those that are added or edited before the second.
func (g *generator) directory() (deployed, added map[string]string) {
	deployed = map[string]string{}
	added = map[string]string{}
	g.isTame = true
	for _, version := range []int{2, 8} {
		name, text := g.tool.write(g, version)
		deployed[name] = text
		if version == 8 && g.IntN(10) == 0 {
			added[name] = strings.Replace(text, "VALUES ('", "VALUES ('edited", 1)
		}
	}

	g.isTame = false
	for _, version := range []int{5, 8, 9, 10, 11, 100} {
		if isNew := version > 8; isNew && g.IntN(2) == 0 || !isNew && g.rarely(20) {
			name, text := g.tool.write(g, version)
			added[g.mangleName(name)] = g.mangleText(text)
		}
	}
	return deployed, added
}

func (g *generator) mangleName(name string) string {
	if !g.rarely(15) {
		return name
	}
	directory, base := path.Split(name)
	names := []string{"archive/" + base, "00" + base, strings.Replace(base, ".sql", ".SQL", 1), "schema.sql", base + ".bak",
		strings.Replace(base, "_", "-", 1)}
	return directory + names[g.IntN(len(names))]
}

func (g *generator) mangleText(text string) string {
	switch {
	case g.rarely(6):
		return strings.ReplaceAll(text, "\n", "\r\n")
	case g.rarely(6):
		return strings.TrimRight(text, "\n")
	case g.rarely(40):
		return strings.ReplaceAll(text, "\n", "\r")
	case g.rarely(40):
		return "\ufeff" + text
	}
	return text
}

func (g *generator) insert() string {
	g.labels++
	return fmt.Sprintf("INSERT INTO trace (label) VALUES ('%d%s');", g.labels, g.usually("", ";", " -- x", "''", " begin "))
}

func (g *generator) concurrentIndex() string {
	g.labels++
	return fmt.Sprintf("CREATE INDEX CONCURRENTLY i%d ON trace (n);", g.labels)
}

// body returns statements. Some stand between begin and end, the lines that keep them together.
func (g *generator) body(begin, end string) string {
	if g.rarely(10) {
		return g.concurrentIndex() + "\n"
	}

	var lines []string
	for range 1 + g.IntN(3) {
		common := []string{g.insert() + " " + g.insert(), g.insert() + " -- a remark", "-- a remark; with a semicolon",
			"/* a remark */ " + g.insert(), begin + g.insert() + "\n" + g.insert() + end, strings.Replace(g.insert(), " V", "\nV", 1),
			begin + "DO $$\nBEGIN\n" + g.insert() + "\nEND $$;" + end}
		rare := []string{g.concurrentIndex(), "BEGIN;\n" + g.insert() + "\n" + g.insert() + "\nCOMMIT;", "COMMIT;", "SELECT 1 / 0;",
			"LOCK trace;", "SAVEPOINT s;\n" + g.insert() + "\nROLLBACK TO s;", "-- caf\xe9", "\\set x 1", "SELEC 1;",
			"DO $$\nDECLARE i int;\nBEGIN\n" + g.insert() + "\nEND $$;", begin + "DO $$BEGIN " + g.insert() + " COMMIT; END$$;" + end,
			strings.TrimSuffix(g.insert(), ";")}
		switch {
		case g.rarely(10):
			lines = append(lines, rare[g.IntN(len(rare))])
		case g.rarely(2):
			lines = append(lines, common[g.IntN(len(common))])
		default:
			lines = append(lines, g.insert())
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// option returns an option for one in three migrations.
func (g *generator) option(text string) string {
	if g.rarely(3) {
		return text
	}
	return ""
}

// marker returns the line of a marker, rarely misspelled.
func (g *generator) marker(text string) string {
	if g.rarely(5) {
		text = g.usually(text, "  "+text, strings.ToUpper(text), strings.Replace(text, "-- ", "--", 1), text+" ", "")
	}
	return text + "\n"
}

func (g *generator) head() string { return g.usually("", "-- A remark.\n", "\n", "/* A remark. */\n") }

func (g *generator) name(version int, suffix string) string {
	return fmt.Sprintf("%d_change%d%s", version, g.IntN(100), suffix)
}

func (g *generator) dbmate(version int) (name, text string) {
	section := func() string {
		return g.marker("-- migrate:up"+g.option(" transaction:false")) + g.body("", "") + g.marker("-- migrate:down") + g.insert() + "\n"
	}
	text = g.head() + section()
	if g.rarely(10) {
		text += section()
	}
	return g.name(version, ".sql"), text
}

func (g *generator) golangMigrate(version int) (name, text string) {
	return g.name(version, g.usually(".up.sql", ".up.sql", ".down.sql", ".up.psql")), g.head() + g.body("", "")
}

func (g *generator) goose(version int) (name, text string) {
	return g.name(version, ".sql"), g.head() + g.option("-- +goose NO TRANSACTION\n") + g.marker("-- +goose Up") +
		g.body("-- +goose StatementBegin\n", "\n-- +goose StatementEnd") + g.marker("-- +goose Down") + g.insert() + "\n"
}

func (g *generator) sqlMigrate(version int) (name, text string) {
	return g.name(version, ".sql"), g.head() + g.marker("-- +migrate Up"+g.option(" notransaction")) +
		g.body("-- +migrate StatementBegin\n", "\n-- +migrate StatementEnd") + g.marker("-- +migrate Down") + g.insert() + "\n"
}

func (g *generator) nodePgMigrate(version int) (name, text string) {
	sections := []string{g.marker("-- Up Migration") + g.body("", ""), g.marker("-- Down Migration") + g.insert() + "\n"}
	if g.rarely(8) {
		slices.Reverse(sections)
	}
	return g.name(version, ".sql"), g.head() + g.usually(strings.Join(sections, ""), g.body("", ""))
}

func (g *generator) liquibase(version int) (name, text string) {
	name = "the changes/" + g.name(version, ".sql")
	if g.IntN(6) == 0 {
		return name, g.body("", "")
	}

	text = "--liquibase formatted sql\n" + g.head() + "--property name:table value:trace\n"
	for id := range 1 + g.IntN(2) {
		attributes := []string{"", "", " runOnChange:true", " runAlways:true", " splitStatements:false", " dbms:oracle",
			" dbms:!oracle,mysql", " dbms:postgresql,h2", " stripComments:false", " endDelimiter:/", " context:test",
			" logicalFilePath:" + path.Base(name)}
		attribute := attributes[g.IntN(len(attributes))]
		body := strings.Replace(g.body("", ""), "INTO trace", "INTO ${table}", 1)
		if attribute == " endDelimiter:/" {
			body += "/\n" + g.insert() + "\n"
		}
		text += g.marker(fmt.Sprintf("-- changeset ann:%d%s%s", id, attribute, g.option(" runInTransaction:false"))) +
			"--comment: a remark\n" + body + g.usually("--rollback "+g.insert(), "/* liquibase rollback\n"+g.insert()+"\n*/") + "\n"
	}
	return name, text
}

func (g *generator) supabase(version int) (name, text string) {
	return fmt.Sprintf("supabase/migrations/%04d_change.sql", version),
		g.usually(g.head(), "-- pg-delta: transaction=false\n") + g.body("", "")
}

func (g *generator) drizzle(version int) (name, text string) {
	text = g.head() + g.body("", "")
	for g.rarely(2) {
		text += g.usually("--> statement-breakpoint\n", "--> statement-breakpoint") + g.body("", "")
	}
	return g.name(version, ".sql"), text
}

func (g *generator) drizzleOne(version int) (name, text string) {
	_, text = g.drizzle(version)
	return fmt.Sprintf("2%03d0101000000_change/migration.sql", version), text
}

// drizzleJournal lists files in the order of their numbers, which also serve as their times.
func drizzleJournal(paths []string) string {
	number := func(name string) int {
		n, _ := strconv.Atoi(strings.Split(path.Base(name), "_")[0]) // zero makes a misnamed file the oldest
		return n
	}
	slices.SortStableFunc(paths, func(a, b string) int { return number(a) - number(b) })

	var entries []string
	for _, name := range paths {
		entries = append(entries, fmt.Sprintf(`{"tag": %q, "when": %d}`, strings.TrimSuffix(path.Base(name), ".sql"), number(name)))
	}
	return `{"version": "7", "dialect": "postgresql", "entries": [` + strings.Join(entries, ", ") + "]}"
}
