SELECT *
  FROM foreshadow.rehearsal_statements
 WHERE rehearsal = $1;
