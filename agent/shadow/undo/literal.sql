CASE WHEN {{.X}} IS NULL THEN 'NULL'
  WHEN NOT regexp_matches({{.X}}, '[^ -\[\]-~]') THEN '''' || replace({{.X}}, '''', '''''') || ''''
{{- if .RawBytes}}
  ELSE 'E''' || encode({{.X}})::VARCHAR || ''''
{{- else}}
  ELSE 'E''' || array_to_string(list_transform(
    regexp_extract_all(replace(replace(replace({{.X}}, '\', '\\'), '''', ''''''), chr(10), '\n'), '[ -~]+|[^ -~]'),
    lambda piece: CASE WHEN unicode(piece) BETWEEN 32 AND 126 THEN piece
      WHEN unicode(piece) < 65536 THEN printf('\u%04X', unicode(piece)) ELSE printf('\U%08X', unicode(piece)) END), '') || ''''
{{- end}} END
