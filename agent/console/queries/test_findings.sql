SELECT *
  FROM foreshadow.rehearsal_findings
 WHERE rehearsal = $1
 ORDER BY finding;
