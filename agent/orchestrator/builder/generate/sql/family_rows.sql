-- Returns the number of new rows that whole families have, and the number that the other donors would get at the same rate.
-- The last number is the part of those whose owners are too old to be donors.
SELECT coalesce(sum(coalesce(owned, 1)) FILTER (WHERE is_fixed), 0)::bigint,
  (coalesce(sum(owned) FILTER (WHERE NOT is_fixed), 0)
    + count(*) FILTER (WHERE NOT is_fixed AND owned IS NULL) * coalesce(nullif(avg(owned), 0), 1))::bigint,
  (count(*) FILTER (WHERE NOT is_fixed AND owned IS NULL AND refers_to_owner) * coalesce(nullif(avg(owned), 0), 1))::bigint
FROM (SELECT {owned} AS owned, ({is_fixed}) IS TRUE AS is_fixed, {refers_to_owner} AS refers_to_owner, {at} AS at FROM {from}) candidates
WHERE at <= {until}
