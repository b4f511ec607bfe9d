SELECT *
  FROM foreshadow.rehearsal_steps
 WHERE rehearsal = $1
 ORDER BY step;
