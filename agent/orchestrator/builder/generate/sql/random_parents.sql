-- Gives the colliding rows random parents, of the same tenant as their present ones.
WITH p AS MATERIALIZED (
  SELECT {key} AS key, {tenant} AS tenant, {parent_created} AS created, row_number() OVER (siblings ORDER BY {key}) - 1 AS i,
    count(*) OVER siblings AS size
  FROM {parent} p WHERE {key} IS NOT NULL AND {is_offered} WINDOW siblings AS (PARTITION BY {tenant})),
c AS MATERIALIZED (
  SELECT c.j, first.tenant, (hashint8extended(c.j, {seed}) & 9223372036854775807) % first.size AS i
  FROM {stage}_collisions c{join_present} JOIN p first ON first.i = 0 AND first.tenant = {present_tenant})
UPDATE {stage} n SET {reference} = p.key FROM c JOIN p USING (tenant, i)
WHERE n."fs$j" = c.j AND (p.created > {row_created}) IS NOT TRUE
