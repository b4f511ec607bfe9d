SELECT request_id, state, kind, target, statement, proposer, proposed_at, expires_at, hash, plan, missing, message, summary,
       (SELECT bool_or(signatures) FROM foreshadow.accounts) AS signatures
  FROM foreshadow.requests
 WHERE request_id = $1;
