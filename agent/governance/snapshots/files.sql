{{/* DuckDB statements on the files of an export. rows and salts come from the function numbered. */}}

{{/* Counts the rows, the salts, and the rows whose hash is not among the exported hashes. */}}
{{define "remaining"}}
SELECT (SELECT count(*) FROM {{.rows}}), (SELECT count(*) FROM {{.salts}}),
       (SELECT count(*)
          FROM (SELECT sha256(salt || row_text) AS hash FROM ({{.texts}}) JOIN {{.salts}} s(salt, n) USING (n)
                EXCEPT ALL
                SELECT hash FROM read_csv({{literal .hashes}}, hive_partitioning = false, header = false,
                                          auto_detect = false, columns = {'hash': 'VARCHAR'})))
{{end}}

{{define "kept rows"}}
COPY (SELECT * EXCLUDE (file_row_number) FROM {{.rows}} WHERE NOT ({{.erased}}) ORDER BY file_row_number)
  TO {{literal .to}} (FORMAT parquet, COMPRESSION zstd)
{{end}}

{{define "kept salts"}}
COPY (SELECT salt
        FROM {{.salts}} JOIN (SELECT file_row_number FROM {{.rows}} WHERE NOT ({{.erased}})) USING (file_row_number)
       ORDER BY file_row_number)
  TO {{literal .to}} (FORMAT parquet)
{{end}}
