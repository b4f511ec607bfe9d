-- Turns the enforcement of CHECK constraints and of NOT NULL ... NOT VALID off (false) or on again (true) while rows are
-- loaded. The primary can hold rows that they reject: a constraint may be NOT VALID, or depend on the time.
-- Dropping and adding the constraints instead would change their inheritance and validity.
WITH tables AS (
  UPDATE pg_class c SET relchecks = CASE WHEN $1::bool THEN k.checks ELSE 0 END
  FROM (SELECT conrelid, count(*) AS checks FROM pg_constraint WHERE contype = 'c' GROUP BY 1) k
  WHERE c.oid = k.conrelid AND c.oid >= 16384),
columns AS (
  UPDATE pg_attribute a SET attnotnull = $1::bool FROM pg_constraint k
  WHERE k.contype = 'n' AND NOT k.convalidated AND a.attrelid = k.conrelid AND a.attnum = k.conkey[1])
-- A domain ignores constraints of other types than CHECK, and never has one of type t.
UPDATE pg_constraint SET contype = CASE WHEN $1::bool THEN 'c' ELSE 't' END::"char"
WHERE contypid >= 16384 AND contype IN ('c', 't')
