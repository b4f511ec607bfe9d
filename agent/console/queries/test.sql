SELECT instance, kind, verdict, reason
  FROM foreshadow.rehearsals
 WHERE rehearsal = $1;
