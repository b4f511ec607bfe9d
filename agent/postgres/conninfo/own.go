package conninfo

// Own marks the agent's own statements on tables of the primary, so that pg_stat_statements does not show them as
// clients'.
const Own = "/* foreshadow */"
