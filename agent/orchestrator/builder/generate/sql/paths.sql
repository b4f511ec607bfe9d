-- Tests on the newest rows whether a column consists of the table's keys. Counts the rows that are non-empty, that end
-- in their own key, that are roots, and that extend the path of the row named by their next part.
WITH s AS (
  SELECT k, p, parts, (foreshadow_seed.end_key(p, k) > 0)::integer AS own
  FROM (SELECT {key}::text AS k, {path}::text AS p FROM {table} WHERE {path} IS NOT NULL ORDER BY {key} DESC LIMIT 5000) r,
    LATERAL (SELECT coalesce(array_agg(m[1] ORDER BY n), '{}') AS parts FROM regexp_matches(left(p, 2000), {key_pattern}, 'g') WITH ORDINALITY q(m, n)) l
), u AS (
  SELECT *, nullif(replace(parts[cardinality(parts) - own], '_', '-'), '0') AS next FROM s
)
SELECT count(*), coalesce(sum(own), 0), count(*) FILTER (WHERE next IS NULL),
  count(*) FILTER (WHERE a.k IS NOT NULL AND (own = 0 AND cardinality(parts) = 1 OR starts_with(u.p, rtrim(coalesce(a.p, ''), '}/.,|:> '))))
FROM u LEFT JOIN (SELECT {key}::text AS k, {path}::text AS p FROM {table}) a ON a.k = u.next
