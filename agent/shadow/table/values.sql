{{/* Expressions that convert a value .c of the DuckDB type .type. */}}

{{/* A cast to text, with timestamps and fractions in PostgreSQL's format. */}}
{{define "asText"}}
{{if eq .type "TIMESTAMP" "TIMESTAMPTZ"}}
  {{$c := .c}}{{$zone := ""}}
  {{if eq .type "TIMESTAMPTZ"}}{{$c = printf "(%s AT TIME ZONE 'UTC')" .c}}{{$zone = "+00"}}{{end}}
  CASE WHEN isinf({{$c}}) THEN {{$c}}::VARCHAR
    WHEN {{$c}}::VARCHAR LIKE '%(BC)%' THEN replace({{$c}}::VARCHAR, ' (BC)', '') || '{{$zone}} BC'
    ELSE {{$c}}::VARCHAR || '{{$zone}}' END
{{else if isFraction .type}}
  regexp_replace({{.c}}::VARCHAR, '^(-?)\.', '\10.')
{{else}}
  {{.c}}::VARCHAR
{{end}}
{{end}}

{{/* The text that PostgreSQL prints. An infinite interval has all three fields at their extremes. UBIGINT is pg_lsn. */}}
{{define "pgText"}}
{{if eq .type "VARCHAR"}}
  {{.c}}
{{else if eq .type "BLOB"}}
  ('\x' || lower(hex({{.c}})))
{{else if eq .type "FLOAT" "DOUBLE"}}
  CASE WHEN isnan({{.c}}) THEN 'NaN' WHEN isinf({{.c}}) THEN CASE WHEN {{.c}} > 0 THEN 'Infinity' ELSE '-Infinity' END
    ELSE regexp_replace({{.c}}::VARCHAR, '\.0$', '') END
{{else if eq .type "DATE"}}
  CASE WHEN NOT isinf({{.c}}) AND {{.c}}::VARCHAR LIKE '%(BC)' THEN replace({{.c}}::VARCHAR, ' (BC)', ' BC')
    ELSE {{.c}}::VARCHAR END
{{else if eq .type "INTERVAL"}}
  CASE {{.c}}::VARCHAR
    WHEN '178956970 years 7 months 2147483647 days 2562047788:00:54.775807' THEN 'infinity'
    WHEN '-178956970 years -8 months -2147483648 days -2562047788:00:54.775808' THEN '-infinity'
    ELSE regexp_replace(regexp_replace(replace({{.c}}::VARCHAR, 'month', 'mon'),
      '-1 (year|mon|day)( |$)', '-1 \1s\2', 'g'), '(-\d+ [a-z]+) (\d)', '\1 +\2', 'g') END
{{else if eq .type "UBIGINT"}}
  printf('%X/%X', {{.c}} >> 32, {{.c}} & 4294967295)
{{else}}
  {{template "asText" .}}
{{end}}
{{end}}

{{/* A value of one timestamp type as the other one, .type, in UTC. */}}
{{define "inUTC"}}
CASE WHEN isinf({{.c}}) THEN ({{.c}})::VARCHAR::{{.type}} ELSE make_{{.type}}(epoch_us({{.c}})) END
{{end}}

{{/* The three parts of an interval. */}}
{{define "months"}}(date_part('year', {{.c}}) * 12 + date_part('month', {{.c}}))::INTEGER{{end}}
{{define "days"}}date_part('day', {{.c}})::INTEGER{{end}}
{{define "microseconds"}}
  date_part('hour', {{.c}})::BIGINT * 3600000000 + date_part('minute', {{.c}})::BIGINT * 60000000
    + date_part('microseconds', {{.c}})::BIGINT
{{end}}

{{/* A text that inText converts back losslessly. */}}
{{define "outText"}}
{{if eq .type "INTERVAL"}}
  CASE WHEN {{.c}} IS NOT NULL
    THEN concat_ws(' ', {{template "months" .}}, {{template "days" .}}, {{template "microseconds" .}}) END
{{else}}
  {{.c}}::VARCHAR
{{end}}
{{end}}

{{define "inText"}}
{{if eq .type "INTERVAL"}}
  to_months(split_part({{.c}}, ' ', 1)::INTEGER) + to_days(split_part({{.c}}, ' ', 2)::INTEGER)
    + to_microseconds(split_part({{.c}}, ' ', 3)::BIGINT)
{{else}}
  {{.c}}::{{.type}}
{{end}}
{{end}}

{{/* An interval in a Parquet file, and the reverse. Parquet's own type would truncate it. */}}
{{define "exportInterval"}}
CASE WHEN {{.c}} IS NOT NULL
  THEN {'months': {{template "months" .}}, 'days': {{template "days" .}}, 'us': {{template "microseconds" .}} } END
{{end}}

{{define "importInterval"}}to_months({{.c}}.months) + to_days({{.c}}.days) + to_microseconds({{.c}}.us){{end}}
