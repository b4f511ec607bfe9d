package catalog

import "foreshadow/sql/references"

// ReferenceGraphSQL is references.GraphSQL without the statistics of withheld tables.
var ReferenceGraphSQL = ExpandWithheld(references.GraphSQL, possibleAgentPublications)

// ColumnsSQL selects the columns of all relations. It is meant for scripts that users run without the agent.
var ColumnsSQL = sqlFile("columns")

// FormerSuperusers selects the OIDs of the roles of an instance that are superusers on the primary. It recognizes the privileges
// that they get instead.
const FormerSuperusers = `SELECT oid FROM pg_roles WHERE rolbypassrls AND NOT rolsuper AND pg_has_role(oid, 'pg_monitor', 'USAGE')
  AND pg_has_role(oid, 'pg_read_all_data', 'USAGE') AND pg_has_role(oid, 'pg_write_all_data', 'USAGE')`
