SELECT *
  FROM foreshadow.rehearsal_timeline
 WHERE rehearsal = $1
 ORDER BY start_ms;
