package conninfo

// Own marks the agent's statements on the primary's tables, to tell them apart from clients' in pg_stat_statements.
const Own = "/* foreshadow */"
