{{/* The condition for the rows t of the history.Subset .p. .held maps columns to the types that storageTypes returns. With
keys, a column and a key's text are equal when PostgreSQL considers the values equal. The text may come from another type,
such as that of a referencing column. UBIGINT is pg_lsn. Without keys or columns, the whole row is hashed. */}}
{{define "subset"}}
{{if .p.Keys}}
({{range $n, $name := .p.Columns}}{{$c := print "t." (column $name)}}{{$type := index $.held $name}}{{if $n}}, {{end}}
  {{if eq $type "character"}}{{template "unpadded" $c}}
  {{else if eq $type "numeric"}}{{template "normalized" $c}}
  {{else if eq $type "UBIGINT"}}printf('%X/%X', {{$c}} >> 32, {{$c}} & 4294967295)
  {{else}}{{$c}}{{end}}
{{end}}) IN (SELECT (
{{range $n, $name := .p.Columns}}{{$k := printf "k[%d + 1]" $n}}{{$type := index $.held $name}}{{if $n}}, {{end}}
  {{if eq $type "character"}}{{template "unpadded" $k}}
  {{else if eq $type "numeric"}}{{template "normalized" $k}}
  {{else if eq $type "VARCHAR" "UBIGINT" ""}}{{$k}}
  {{else if eq $type "BLOB"}}TRY(unhex(substr({{$k}}, 3)))
  {{else}}TRY_CAST(replace({{$k}}, ' BC', ' (BC)') AS {{$type}}){{end}}
{{end}}) FROM subset_keys)
{{else}}
hash({{if .p.Columns}}[{{range $n, $name := .p.Columns}}{{if $n}}, {{end}}t.{{column $name}}::VARCHAR{{end}}]{{else}}t{{end}},
  {{.p.Seed}}) % 1000000 < {{.millionths}}
{{end}}
{{if .p.Null}}AND ({{range $n, $name := .p.Null}}{{if $n}} OR {{end}}t.{{column $name}} IS NULL{{end}}){{end}}
{{end}}
{{define "unpadded"}}rtrim({{.}}, ' '){{end}}
{{define "normalized"}}CASE WHEN contains({{.}}, '.') THEN rtrim(rtrim({{.}}, '0'), '.') ELSE {{.}} END{{end}}

{{/* The rows of .query, whose columns have these .names and .types, with receipts for large values. */}}
{{define "receipts"}}
SELECT {{range $i, $name := .names}}{{if $i}}, {{end}}
  {{with index $.functions (index $.types $i)}}{{$.prefix}}{{.}}(c{{$i}}){{else}}c{{$i}}{{end}} AS {{ident $name}}
{{end}}
FROM ({{.query}}
) AS r({{range len .names}}{{if .}}, {{end}}c{{.}}{{end}})
{{end}}

{{/* The last change of each batch of about .bytes, among the changes of table .oid after the commit .since. */}}
{{define "backlogBatches"}}
SELECT lsn, seq FROM (
  SELECT lsn, seq, sum({{.overhead}} + coalesce(octet_length(row_before), 0) + coalesce(octet_length(row_after), 0))
    OVER (ORDER BY lsn, seq) // {{.bytes}} AS batch
  FROM changes WHERE oid = {{.oid}} AND lsn > {{.since}})
QUALIFY row_number() OVER (PARTITION BY batch ORDER BY lsn DESC, seq DESC) = 1
ORDER BY lsn, seq
{{end}}
