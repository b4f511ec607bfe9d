{{/* Queries on a table with the delta tables .newer and .ended. .newerKey and .endedKey list the key columns of a row k
of each in comparable form, and .sameKey compares the keys of rows b and e. A shared generation may have no .newer. */}}

{{/* The current rows of .newer. DuckDB pushes a key condition down to both sides of a LEFT JOIN. */}}
{{define "newerCurrent"}}
SELECT b.* EXCLUDE (m) FROM {{.newer}} b
LEFT JOIN (SELECT {{.endedKey}}, max(m) AS m FROM {{.ended}} k GROUP BY ALL) e ON {{.sameKey}}
WHERE e.m IS NULL OR e.m <= b.m
{{end}}

{{/* All current rows. */}}
{{define "current"}}
SELECT * FROM {{.base}} b ANTI JOIN {{.ended}} e ON {{.sameKey}}
{{if .newer}}UNION ALL {{template "newerCurrent" .}}{{end}}
{{end}}

{{/* The join that gives each ended row b of .newer its end e.hi. It uses a window, because a key may have thousands of
versions. A window directly over the union of .shared generations would often deadlock; see duckdb.errDeadlock. */}}
{{define "newerEnds"}}
(WITH entries AS {{if not .shared}}NOT{{end}} MATERIALIZED (
  SELECT {{.newerKey}}, m, NULL::UBIGINT AS ends FROM {{.newer}} k UNION ALL SELECT {{.endedKey}}, m, hi FROM {{.ended}} k)
FROM (
  SELECT {{range .key}}c{{.}}, {{end}}m, ends, lead(ends IGNORE NULLS) OVER (
    PARTITION BY {{range $n, $k := .key}}{{if $n}}, {{end}}c{{$k}}{{end}} ORDER BY m, ends NULLS LAST) AS hi
  FROM entries)
WHERE ends IS NULL AND hi IS NOT NULL) e ON {{.sameKey}} AND e.m = b.m
{{end}}

{{/* The versions outside the history table. hi is NULL for the current ones. */}}
{{define "uncompacted"}}
SELECT b.*, e.hi FROM {{.base}} b
LEFT JOIN (SELECT {{.endedKey}}, min(hi) AS hi FROM {{.ended}} k GROUP BY ALL) e ON {{.sameKey}}
{{if .newer}}UNION ALL SELECT b.* EXCLUDE (m), e.hi FROM {{.newer}} b LEFT JOIN {{template "newerEnds" .}}{{end}}
{{end}}
