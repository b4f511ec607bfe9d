SELECT agent, source, days_left, severity, kind, object, complete, state, lag_seconds, version, reporting, reported_at,
       coalesce(NOT reporting OR severity = 'critical' OR state NOT IN ('streaming', 'copying')
                OR state = 'streaming' AND lag_seconds >= 300, false) AS attention
  FROM foreshadow.fleet
 ORDER BY days_left NULLS LAST, reporting, severity, agent, source
