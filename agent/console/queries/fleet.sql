SELECT agent, source, days_left, severity, kind, object, nullif(complete, false) AS complete, state, lag_seconds, version,
       nullif(reporting, false) AS reporting, reported_at, connection, role, owner
  FROM foreshadow.fleet f
 WHERE strpos(lower(concat_ws(' ', agent, source)), lower($1)) > 0
 ORDER BY days_left NULLS LAST, f.reporting, severity, agent, source
 LIMIT 51 OFFSET $2;
