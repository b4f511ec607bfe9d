-- Tests whether the random keys of all new rows differ from each other and from the existing keys. Only their ends are
-- compared, because each new key will have the prefix of its own donor.
WITH old AS MATERIALIZED (SELECT ({key})::text AS model FROM {table} t WHERE ({key})::text <> ''),
new AS MATERIALIZED (
  SELECT right({new_key}::text, {length}) AS key
  FROM generate_series(1, {new_rows}::bigint) j, (SELECT (SELECT max(model) FROM old) AS model) m
)
SELECT count(DISTINCT key) = count(*) AND NOT EXISTS (SELECT FROM new JOIN old ON key = right(model, {length})) FROM new
