package ledger

// Entry is a migration that a ledger lists.
type Entry struct {
	Key      string // a version, a file or directory name, or Liquibase's author:id
	Earlier  bool   // all migrations with earlier versions count as applied too
	Name     string // its description, or the file of Liquibase's changeset; empty if the ledger has none
	Checksum string // empty if the ledger has none
	Failed   bool   // it was begun but not finished
}

// Queries maps the ledger table of each SQL-file migration tool to a query that returns the fields of Entry. Columns
// that not every version of a table has are read through to_jsonb.
var Queries = map[string]string{
	// golang-migrate keeps one row with the latest version, and has the column dirty; dbmate keeps a row for each.
	"schema_migrations": `SELECT version::text, to_jsonb(l) ? 'dirty', '', '', to_jsonb(l) @> '{"dirty": true}'
		FROM schema_migrations l`,
	// Flyway records an undo or a deletion in a further row. Repeatable migrations have no version.
	"flyway_schema_history": `SELECT key, type LIKE '%BASELINE', concat(j ->> 'description'), concat(j ->> 'checksum'), NOT success
		FROM (SELECT DISTINCT ON (key) key, type, success, j
			FROM flyway_schema_history l, to_jsonb(l) j, coalesce(version, concat('R__', j ->> 'description')) key
			ORDER BY key, j -> 'installed_rank' DESC) latest
		WHERE type NOT LIKE 'UNDO%' AND type NOT IN ('DELETE', 'SCHEMA')`,
	"databasechangelog": `SELECT author || ':' || id, false, filename, concat(to_jsonb(l) ->> 'md5sum'), false
		FROM databasechangelog l`,
	"goose_db_version": `SELECT version_id::text, false, '', '', false FROM goose_db_version WHERE version_id > 0
		GROUP BY version_id HAVING (array_agg(is_applied ORDER BY id DESC))[1]`,
	"gorp_migrations": `SELECT id, false, '', '', false FROM gorp_migrations`,
	"pgmigrations":    `SELECT name, false, '', '', false FROM pgmigrations`,
	"_sqlx_migrations": `SELECT version::text, false, concat(j ->> 'description'), concat(encode((j ->> 'checksum')::bytea, 'hex')),
		NOT success FROM _sqlx_migrations l, to_jsonb(l) j`,
	"__diesel_schema_migrations": `SELECT version, false, '', '', false FROM __diesel_schema_migrations`,
	"_prisma_migrations": `SELECT migration_name, false, '', concat(to_jsonb(l) ->> 'checksum'), finished_at IS NULL
		FROM _prisma_migrations l WHERE rolled_back_at IS NULL`,
}
