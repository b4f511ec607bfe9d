-- Counts the rows with the ctids $1 that a search for their values finds.
SELECT count(*)
FROM (SELECT ctid AS place, {value} AS value FROM ONLY {table} WHERE ctid = ANY ($1::text[]::tid[])) latest
WHERE (SELECT true FROM ONLY {table} AS searched
  WHERE {matches} latest.value AND searched.ctid::text = latest.place::text LIMIT 1)
