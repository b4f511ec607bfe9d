SELECT severity, kind, object, p10, p50, finding, evidence, checked_at,
       CASE WHEN length(fix) <= 8000 THEN fix END AS fix, length(fix) AS fix_length,
       CASE WHEN kind = 'disk' THEN 'volume.heap_bytes:total'
            WHEN kind = 'partition_range' THEN 'volume.rows:' || regexp_replace(object, '[.][^.]*$', '')
            ELSE 'volume.rows:' || object END AS series,
       count(*) OVER () AS total, nullif(greatest(count(*) OVER () - 20, 0), 0) AS more,
       count(*) FILTER (WHERE severity = 'critical') OVER () AS critical,
       count(*) FILTER (WHERE severity = 'warning') OVER () AS warnings,
       count(*) FILTER (WHERE severity = 'info') OVER () AS infos
  FROM foreshadow.findings
 ORDER BY severity <> 'critical', severity <> 'warning', p10 NULLS FIRST, object
 LIMIT 20;
