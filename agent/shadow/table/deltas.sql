{{/* Queries on a table with the delta tables .newer and .ended. .keyOfK lists the key columns of a row k in comparable form,
and .sameKey compares the keys of rows b and e. */}}

{{/* The current rows of .newer. DuckDB pushes a key condition down to both sides of a LEFT JOIN. */}}
{{define "newerCurrent"}}
SELECT b.* EXCLUDE (m) FROM {{.newer}} b
LEFT JOIN (SELECT {{.keyOfK}}, max(m) AS m FROM {{.ended}} k GROUP BY ALL) e ON {{.sameKey}}
WHERE e.m IS NULL OR e.m <= b.m
{{end}}

{{/* All current rows. */}}
{{define "current"}}
SELECT * FROM {{.base}} b ANTI JOIN {{.ended}} e ON {{.sameKey}} UNION ALL {{template "newerCurrent" .}}
{{end}}

{{/* The join that gives each ended row b of .newer its end e.hi. It uses a window, because a key may have thousands of
versions. */}}
{{define "newerEnds"}}
(FROM (
  SELECT {{range .key}}c{{.}}, {{end}}m, ends, lead(ends IGNORE NULLS) OVER (
    PARTITION BY {{range $n, $k := .key}}{{if $n}}, {{end}}c{{$k}}{{end}} ORDER BY m, ends NULLS LAST) AS hi
  FROM (SELECT {{.keyOfK}}, m, NULL::UBIGINT AS ends FROM {{.newer}} k UNION ALL SELECT {{.keyOfK}}, m, hi FROM {{.ended}} k))
WHERE ends IS NULL AND hi IS NOT NULL) e ON {{.sameKey}} AND e.m = b.m
{{end}}

{{/* The versions outside the history table. hi is NULL for the current ones. */}}
{{define "uncompacted"}}
SELECT b.*, e.hi FROM {{.base}} b
LEFT JOIN (SELECT {{.keyOfK}}, min(hi) AS hi FROM {{.ended}} k GROUP BY ALL) e ON {{.sameKey}}
UNION ALL SELECT b.* EXCLUDE (m), e.hi FROM {{.newer}} b LEFT JOIN {{template "newerEnds" .}}
{{end}}
