{{/* The statements that depend on a table's columns. .types lists their DuckDB types. */}}

{{/* The rows of one side of a comparison, as c0, c1, ... with the marker column there. */}}
{{define "side"}}
(SELECT true AS there{{range $i, $name := .Names}}, {{column $name}} AS c{{$i}}{{end}} FROM ({{.SQL}}))
{{end}}

{{/* The rows that differ between the sides .old and .b, ordered by the .key columns if there are any. .a describes the
columns of the old rows in the join, and .origins has the index in .a of each column of .b, or -1.

With .byRow, multisets of whole rows are compared. A deleted and an inserted row then count as an update if no other
differing row has their primary key. */}}
{{define "diff"}}
{{if .byRow}}
WITH differing AS MATERIALIZED (
  SELECT *,
    {{if .key}}
    CASE WHEN sum(abs(n)) OVER (PARTITION BY {{range .key}}c{{.}}, {{end}}n > 0) = 1
      THEN row({{range $n, $k := .key}}{{if $n}}, {{end}}c{{$k}}{{end}}) END
    {{else}}NULL::INTEGER{{end}} AS pair
  FROM (
    SELECT {{range .origins}}c{{.}}, {{end}}sum(n) AS n FROM (
      SELECT {{range .origins}}{{$.old.Value "" . (index $.b.Types .)}} AS c{{.}}, {{end}}-1 AS n FROM {{template "side" .old}}
      UNION ALL SELECT {{range .origins}}c{{.}}, {{end}}1 FROM {{template "side" .b}})
    GROUP BY ALL HAVING sum(n) <> 0))
{{end}}
SELECT CASE WHEN a.there IS NULL THEN 'inserted' WHEN b.there IS NULL THEN 'deleted' ELSE 'updated' END AS change,
  {{if .key}}
  '{' || CASE WHEN b.there THEN concat_ws(', '{{range .key}}, {{$.b.Member "b." .}}{{end}})
    ELSE concat_ws(', '{{range .key}}, {{$.a.Member "a." (index $.origins .)}}{{end}}) END || '}'
  {{else}}NULL::VARCHAR{{end}} AS primary_key,
  CASE WHEN a.there THEN '{' || concat_ws(', '{{range len .a.Names}}, {{$.a.Member "a." .}}{{end}}) || '}' END AS before,
  CASE WHEN b.there THEN '{' || concat_ws(', '{{range len .b.Names}}, {{$.b.Member "b." .}}{{end}}) || '}' END AS after,
  CASE WHEN a.there AND b.there THEN '{' || concat_ws(','
    {{range $k, $j := .origins}}{{if ge $j 0}}
    , CASE WHEN {{$.b.Differs $k $.a $j}} THEN {{element (index $.b.Names $k)}} END
    {{end}}{{end}}) || '}' END AS changed_columns
{{if .byRow}}
FROM (SELECT *, true AS there FROM differing, LATERAL (SELECT unnest(range(abs(n)::BIGINT))) WHERE n < 0) a
FULL JOIN (SELECT *, true AS there FROM differing, LATERAL (SELECT unnest(range(abs(n)::BIGINT))) WHERE n > 0) b
  ON a.pair = b.pair
{{else}}
FROM {{template "side" .a}} a FULL JOIN {{template "side" .b}} b
  ON {{range $n, $k := .key}}{{if $n}} AND {{end}}a.c{{index $.origins $k}} = b.c{{$k}}{{end}}
{{end}}
WHERE a.there IS NULL OR b.there IS NULL {{range $k, $j := .origins}}{{if ge $j 0}} OR {{$.b.Differs $k $.a $j}}{{end}}{{end}}
ORDER BY {{range or .key .origins}}coalesce(a.c{{index $.origins .}}, b.c{{.}}), {{end}}change, before, after
{{end}}

{{/* The row versions in .rows of table .t, with their validity. m has the times of LSNs that are not commits: the table's
copies, column changes and renewals. For renewals by earlier releases, only the preceding commits are known. DuckDB looks
up the time of a commit only for rows that pass the statement's conditions. */}}
{{define "versions"}}
{{$begin := printf "greatest(v.lo, %d)" .t.Since}}
WITH m AS (
  {{if .t.Renewed.LSN}}
  SELECT lsn, min(commit_time) AS at FROM log WHERE oid = {{.t.OID}} GROUP BY lsn
  UNION ALL SELECT lsn, read_at FROM renewals WHERE oid = {{.t.OID}} UNION ALL
  {{end}}
  {{range $n, $m := .marks}}
  {{if $n}}UNION ALL {{end}}SELECT {{printf "%d" $m.LSN}}::UBIGINT AS lsn, TIMESTAMPTZ '{{time $m.Time}}' AS at
  {{end}})
SELECT {{.columns}}
  coalesce((SELECT min(commit_time) FROM log WHERE oid = {{.t.OID}} AND lsn = {{$begin}}), f.at) AS valid_from,
  coalesce((SELECT min(commit_time) FROM log WHERE oid = {{.t.OID}} AND lsn = v.hi), u.at) AS valid_to,
  v.lo AS valid_from_lsn, v.hi AS valid_to_lsn
FROM ({{.rows}}) v ASOF LEFT JOIN m f ON {{$begin}} >= f.lsn ASOF LEFT JOIN m u ON v.hi >= u.lsn
{{if .empty}}WHERE false{{end}}
{{end}}

{{/* Sums the signed counts n of equal .rows, and selects the nonzero ones as text. Rows are equal if PostgreSQL prints them
alike. Strings are grouped by their references, and first() aggregates few values, because it cannot spill to disk. */}}
{{define "differing"}}
SELECT
  {{range $i, $type := .types}}
  {{if eq $type "FLOAT" "DOUBLE" "INTERVAL"}}k{{$i}}
  {{else if eq $type "VARCHAR" "BLOB"}}coalesce(c{{$i}}, k{{$i}})::VARCHAR
  {{else}}k{{$i}}::VARCHAR{{end}} AS c{{$i}},
  {{end}} n
FROM (
  SELECT
    {{range $i, $type := .types}}
    k{{$i}}, {{if eq $type "VARCHAR" "BLOB"}}first(nullif(c{{$i}}, k{{$i}})) AS c{{$i}},{{end}}
    {{end}} sum(n)::BIGINT AS n
  FROM (
    SELECT *
      {{range $i, $type := .types}}{{$c := print "c" $i}},
      {{if eq $type "FLOAT" "DOUBLE" "INTERVAL"}}{{outText $c $type}}
      {{else if eq $type "VARCHAR" "BLOB"}}{{compared $c $type}}
      {{else}}{{$c}}{{end}} AS k{{$i}}
      {{end}}
    FROM ({{.rows}}))
  GROUP BY ALL HAVING sum(n) <> 0)
{{end}}

{{/* Pairs each row of .ended with a distinct equal row of the keyless table .base. Rows are equal if PostgreSQL prints them
alike, so 0 differs from -0 and a month from 30 days. DuckDB's equality of the expressions .b and .w is a prefilter. Floats
and intervals are then compared as text, because a window function may substitute equal values for each other. */}}
{{define "findEqual"}}
WITH wanted AS (FROM {{.ended}}),
  w AS (SELECT *, row_number() OVER (PARTITION BY {{template "exactNames" .types}} ORDER BY n) AS k
    FROM (SELECT n{{range $i, $w := .w}}, {{$w}}{{template "exact" index $.types $i}} AS e{{$i}}{{end}} FROM wanted w)),
  b AS (SELECT *, row_number() OVER (PARTITION BY {{template "exactNames" .types}} ORDER BY lo, store, r) AS k
    FROM (SELECT store, r, lo{{range $i, $b := .b}}, {{$b}}{{template "exact" index $.types $i}} AS e{{$i}}{{end}}
      FROM (SELECT b.* FROM {{.base}} b SEMI JOIN wanted w
        ON true{{range $i, $b := .b}} AND {{$b}} IS NOT DISTINCT FROM {{index $.w $i}}{{end}}) b))
SELECT b.store, b.r, w.n FROM b JOIN w ON b.k = w.k{{range len .types}} AND b.e{{.}} IS NOT DISTINCT FROM w.e{{.}}{{end}}
{{end}}
{{define "exact"}}{{if eq . "FLOAT" "DOUBLE" "INTERVAL"}}::VARCHAR{{end}}{{end}}
{{define "exactNames"}}{{range len .}}{{if .}}, {{end}}e{{.}}{{end}}{{end}}

{{/* The number of each key in .wanted, and every column of its row that can hold a TOAST value, in text format. */}}
{{define "fetch"}}
SELECT w.n
  {{range $i, $type := .types}},
  {{if or (eq $type "VARCHAR" "BLOB") (hasPrefix $type "DECIMAL")}}{{pgText (print "b.c" $i) $type}}{{else}}NULL::VARCHAR{{end}}
  {{end}}
FROM {{.wanted}} JOIN {{.rows}} b ON {{.on}}
{{end}}

{{/* The row of table .t in foreshadow.tables. */}}
{{define "summary"}}
SELECT {{literal .name}}, {{.t.OID}}::UINTEGER, {{.t.Version}}::INTEGER, {{literal .identity}},
  (SELECT count(*) FROM {{.t.Stored.View}}),
  (SELECT count(*) FROM {{.base}}){{range .t.Away}} + {{.Rows}}{{end}}
    {{range .t.Gens}} + (SELECT count(*) FROM {{$.t.EndedVersions .N}}){{end}}
    {{if .t.Delta}} + (SELECT count(*) FROM {{.newer}}){{end}},
  {{printf "%d" .merged}}::UBIGINT,
  nullif(concat_ws('; ',
    {{if .t.Note}}{{literal .t.Note}}{{else if not (or .t.Synced .t.Dropped)}}'being copied'{{else}}NULL{{end}}
    {{if .t.AsText}}, 'kept as text: ' || {{literal .asText}}{{end}}
    {{with .t.ErasureNote}}, {{literal .}}{{end}}
    {{if .t.Octal}}, 'has text that is not valid UTF-8, whose bytes are shown in octal digits'{{end}}
    {{if .t.Unknown}}, '{{.t.Unknown}} large values of its changes are not known'{{end}}), '')
{{end}}


{{/* The versions in an offloaded .file, cast to their storage types, which Parquet may lack. */}}
{{define "offloaded"}}
SELECT {{range $i, $type := .types}}c{{$i}}::{{$type}} AS c{{$i}}, {{end}}lo, hi FROM (SELECT {{.columns}} FROM {{.file}})
{{end}}
