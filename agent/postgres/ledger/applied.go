package ledger

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Queries maps the ledger table of each SQL-file migration tool to a query that returns the fields of Entry.
var Queries = map[string]string{
	// golang-migrate keeps one row with the latest version, and has the column dirty; dbmate keeps a row for each.
	// A dirty version is unfinished.
	"schema_migrations": `SELECT CASE WHEN to_jsonb(l) ->> 'dirty' = 'true' THEN (version::numeric - 1)::text
		ELSE version::text END, to_jsonb(l) -> 'dirty' IS NOT NULL FROM schema_migrations l`,
	// Flyway records an undo in a further row.
	"flyway_schema_history": `SELECT version, bool_or(type LIKE '%BASELINE') FROM flyway_schema_history
		WHERE success AND version IS NOT NULL GROUP BY version
		HAVING count(*) > 2 * count(*) FILTER (WHERE type LIKE 'UNDO%')`,
	"databasechangelog": `SELECT author || ':' || id, false FROM databasechangelog`,
	"goose_db_version": `SELECT version_id::text, false FROM goose_db_version GROUP BY version_id
		HAVING (array_agg(is_applied ORDER BY id DESC))[1]`,
	"gorp_migrations":            `SELECT id, false FROM gorp_migrations`,
	"_sqlx_migrations":           `SELECT version::text, false FROM _sqlx_migrations WHERE success`,
	"__diesel_schema_migrations": `SELECT version, false FROM __diesel_schema_migrations`,
	"_prisma_migrations": `SELECT migration_name, false FROM _prisma_migrations
		WHERE finished_at IS NOT NULL AND rolled_back_at IS NULL`,
}

// Entry is a migration that a ledger lists as applied.
type Entry struct {
	Key     string // a version, a file or directory name, or Liquibase's author:id
	Earlier bool   // all migrations with earlier versions count as applied too
}

// Entries are the contents of a ledger.
type Entries []Entry

// Has reports whether a migration is applied. file is its path, with slashes.
func (entries Entries) Has(file string) bool {
	name := path.Base(file)
	isRepeatable := strings.HasPrefix(name, "R__")
	if dir := path.Base(path.Dir(file)); version(name) == nil && version(dir) != nil && !isRepeatable { // Diesel and Prisma
		name = dir
	}
	own := version(name)
	return slices.ContainsFunc(entries, func(e Entry) bool {
		if own == nil || leadingVersion.FindString(e.Key) != e.Key {
			return e.Key == name
		}
		order := slices.Compare(own, version(e.Key))
		return order == 0 || order < 0 && e.Earlier
	})
}

// Confuses reports whether two files of a directory have one version, which the ledger lists without a name.
func (entries Entries) Confuses(first, second string) bool {
	name := path.Base(first)
	own := version(name)
	if first == second || path.Dir(first) != path.Dir(second) || own == nil {
		return false
	}
	return slices.Equal(own, version(path.Base(second))) && entries.Has(leadingVersion.FindString(name))
}

// Count returns how often a Liquibase changeset's author:id is listed. Each file can have a changeset of that name.
func (entries Entries) Count(id string) (count int) {
	for _, e := range entries {
		if e.Key == id {
			count++
		}
	}
	return count
}

// leadingVersion matches Flyway's V1.2 and V1_2, and numbers such as 0003 and Diesel's 2026-01-02-030405.
var leadingVersion = regexp.MustCompile(`^(V\d+([._]\d+)*|\d+([.-]\d+)*)`)

// version returns the numbers of the version with which a name begins, or nil.
func version(name string) (out []uint64) {
	text := strings.NewReplacer("V", "", "-", "", "_", ".").Replace(leadingVersion.FindString(name))
	for part := range strings.SplitSeq(text, ".") {
		n, err := strconv.ParseUint(part, 10, 64)
		if err != nil {
			return nil
		}
		out = append(out, n)
	}
	return out
}
