-- Returns the ctids of the most recently written searchable rows, read from the table itself.
SELECT coalesce(array_agg(place::text), '{}') FROM (
  SELECT ctid AS place FROM ONLY {table} WHERE {matches} {value}
  ORDER BY age(xmin) LIMIT 20) latest
