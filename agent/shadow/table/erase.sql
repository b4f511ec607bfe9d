{{/* The statements of an erasure. A key can pass to another row, so a row is identified by its key and a lifetime: from the
change that assigned the key until the next such change. pos orders changes and versions. */}}

{{/* Loads a Selection from JSON. */}}
{{define "keys"}}CREATE OR REPLACE TEMP TABLE erased_keys AS SELECT unnest($1::JSON::VARCHAR[][]) AS k{{end}}
{{define "lifetimes"}}
CREATE OR REPLACE TEMP TABLE lifetimes AS SELECT l[1] AS key, l[2]::HUGEINT AS since, l[3]::HUGEINT AS until
FROM (SELECT unnest($1::JSON::VARCHAR[][]) AS l)
{{end}}

{{/* The text .c of a value, spelled alike in the tables, the change log and the statement. NULL stays NULL. */}}
{{define "comparable"}}
hex(
  {{if eq .stored "BOOLEAN"}}left({{.c}}, 1)
  {{else if eq .stored "FLOAT" "DOUBLE"}}TRY_CAST({{.c}} AS {{.stored}})::VARCHAR
  {{else if eq .type "numeric"}}regexp_replace({{.c}}, '\.0*$|(\.\d*[1-9])0+$', '\1')
  {{else if eq .type "character"}}rtrim({{.c}}, ' ')
  {{else if .caseless}}lower({{.c}})
  {{else}}{{.c}}{{end}}) || ','
{{end}}

{{define "versions"}}
SELECT *, lo::HUGEINT * 4294967296 + 4294967295 AS pos, {{.row.Key}} AS new_key, NULL::VARCHAR AS old_key, false AS assigns,
  {{.row.Matches}} AS matches
FROM ({{.rows}})
{{end}}

{{/* Like a current row, a change that cannot be erased yet has no hi. */}}
{{define "changes"}}
SELECT *, op = 1 OR old_key <> new_key AS assigns FROM (
  SELECT *, rowid AS r, lsn AS lo, CASE WHEN {{.sealed}} THEN lsn END AS hi, lsn::HUGEINT * 4294967296 + seq AS pos,
    {{.after.Key}} AS new_key, {{.before.Key}} AS old_key, {{.after.Matches}} OR {{.before.Matches}} AS matches
  FROM {{.log}} WHERE oid = {{.oid}} AND version = {{.version}})
{{end}}

{{/* Adds the column selected to versions or changes. The lifetimes of a key do not overlap. */}}
{{define "selected"}}
SELECT x.*, coalesce(matches, false) OR a.key IS NOT NULL OR b.key IS NOT NULL AS selected FROM ({{.rows}}) x
LEFT JOIN lifetimes a ON a.key = new_key AND pos >= a.since AND pos < a.until
LEFT JOIN lifetimes b ON b.key = old_key AND pos >= b.since AND pos < b.until
{{end}}

{{/* Each of the next statements reads the .rows of one place. Reading all places at once would need too much memory after
some twenty column changes. */}}
{{define "beginFollowing"}}
CREATE OR REPLACE TEMP TABLE selected_keys (key VARCHAR, pos HUGEINT);
CREATE OR REPLACE TEMP TABLE assigned_keys (key VARCHAR, pos HUGEINT)
{{end}}
{{define "addSelected"}}INSERT INTO selected_keys SELECT unnest([new_key, old_key]), pos FROM ({{.rows}}) WHERE selected{{end}}
{{define "addAssigned"}}
INSERT INTO assigned_keys SELECT new_key, pos FROM ({{.rows}}) WHERE assigns AND new_key IN (SELECT key FROM selected_keys)
{{end}}

{{define "count"}}
SELECT count(hi) FILTER (NOT {{.logged}}), count(hi) FILTER ({{.logged}}), count(*) - count(hi), min(lo), max(coalesce(hi, lo))
FROM ({{.rows}}) WHERE selected
{{end}}

{{define "pins"}}
SELECT DISTINCT p.name FROM pins p JOIN ({{.rows}}) x ON x.lo <= p.lsn AND p.lsn < x.hi WHERE selected
{{end}}

{{/* The lifetimes that the selected versions and changes belong to. */}}
{{define "follow"}}
SELECT DISTINCT s.key, coalesce(max(a.pos) FILTER (a.pos <= s.pos), 0)::VARCHAR,
  coalesce(min(a.pos) FILTER (a.pos > s.pos), 1::HUGEINT << 100)::VARCHAR
FROM selected_keys s LEFT JOIN assigned_keys a ON a.key = s.key
WHERE s.key IS NOT NULL GROUP BY s.key, s.pos
{{end}}

{{/* The rest is for transitions. These are the row changes of table .oid after .from and up to .to. */}}
{{define "range"}}
FROM (
  SELECT oid, lsn, version, op, row_before, row_after FROM changes
  UNION ALL
  SELECT oid, lsn, version, op, unhex(change_packed(oid, version, before)), unhex(change_packed(oid, version, after))
  FROM older_log)
WHERE oid = {{.oid}} AND lsn > {{.from}} AND lsn <= {{.to}} AND op IN (1, 2, 3)
{{end}}

{{/* The number of erased changes, and of the updates among them. */}}
{{define "countErased"}}
SELECT count(*) FILTER (erased), count(*) FILTER (erased AND op = 2)
FROM (SELECT op, row_before IS NULL AND row_after IS NULL AS erased {{template "range" .}})
{{end}}

{{define "assigned"}}
SELECT {{.new}} {{template "range" .}} AND CASE op WHEN 2 THEN ({{.old}}) <> ({{.new}}) ELSE op = 1 END
{{end}}

{{/* The first version of each row whose key was neither in .before nor .assigned. */}}
{{define "withoutPast"}}
(SELECT true, * EXCLUDE ("foreshadow lo")
FROM ({{range $n, $rows := .generations}}
  {{if $n}}UNION ALL{{end}} SELECT [lo, {{$n}}] AS "foreshadow lo" {{$rows}}
{{end}}) versions
ANTI JOIN (SELECT {{.key}} AS "foreshadow key" FROM ({{.before}}) UNION ALL {{.assigned}}) known
  ON "foreshadow key" = ({{.key}})
QUALIFY row_number() OVER (PARTITION BY {{.key}} ORDER BY "foreshadow lo") = 1)
{{end}}
