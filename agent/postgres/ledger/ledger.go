// Package ledger describes the tables in which migration tools record applied migrations. Strict masking leaves them
// unmasked, and foreshadow test reads them. The package opens no connections.
package ledger

import (
	"slices"
	"strings"
)

// tables maps the lower-case name of a ledger table to its text columns that describe migrations. Columns with user
// names or migration output are not listed.
var tables = map[string]string{
	"schema_migrations":           "version filename", // Rails, golang-migrate, dbmate, Ecto, Sequel
	"data_migrations":             "version",
	"ar_internal_metadata":        "key value",
	"flyway_schema_history":       "version description type script",
	"schema_version":              "version description type script", // Flyway before 5, and many custom schemes
	"databasechangelog":           "id author filename exectype md5sum description tag liquibase contexts labels deployment_id",
	"django_migrations":           "app name",
	"alembic_version":             "version_num",
	"_yoyo_migration":             "migration_hash migration_id",
	"__efmigrationshistory":       "migrationid productversion migration_id product_version",
	"schemaversions":              "scriptname", // DbUp
	"gorp_migrations":             "id",         // sql-migrate
	"atlas_schema_revisions":      "version description hash partial_hashes operator_version",
	"_sqlx_migrations":            "description checksum",
	"__diesel_schema_migrations":  "version",
	"seaql_migrations":            "version",
	"refinery_schema_history":     "name applied_on checksum",
	"_prisma_migrations":          "id checksum migration_name",
	"__drizzle_migrations":        "hash",
	"knex_migrations":             "name",
	"kysely_migration":            "name timestamp",
	"mikro_orm_migrations":        "name",
	"pgmigrations":                "name",
	"sequelizemeta":               "name",
	"doctrine_migration_versions": "version",
	"phinxlog":                    "migration_name",
	"migrations":                  "id migration name hash", // Laravel, TypeORM, gormigrate
}

// Describes reports whether a column describes migrations. texts lists all text columns of the table. A table named
// "migrations" that has other text columns is treated as application data.
func Describes(table, column string, texts []string) bool {
	table = strings.ToLower(table)
	known := strings.Fields(tables[table])
	other := func(name string) bool { return !slices.Contains(known, strings.ToLower(name)) }
	return !other(column) && (table != "migrations" || !slices.ContainsFunc(texts, other))
}
