-- Divides the rows of describe_rows.sql into strata, and decides which of them models.sql needs.
--
-- A pool is a stratum with models, together with the nearest strata of the same phase that have none. A pool without
-- active rows is left out, because nothing happens to its heirs. Where few rows are active, a share of the other models
-- and heirs is left out. Each active model then still has as many heirs as before, within 3%.
SET LOCAL enable_sort = off;
CREATE UNLOGGED TABLE {models}_strata AS
WITH counted AS MATERIALIZED (
  SELECT phase, tenant, level, cohort, count(*) FILTER (WHERE is_model) AS models,
    count(*) FILTER (WHERE is_active) AS active
  FROM ({described}) described GROUP BY phase, tenant, level, cohort
), numbered AS (
  SELECT *, CASE WHEN models > 0 THEN row_number() OVER (ORDER BY phase, tenant, level, cohort) END AS n FROM counted
), nearest AS (
  SELECT *, coalesce(
    max(n) OVER (PARTITION BY phase, tenant, level ORDER BY cohort),
    min(n) OVER (PARTITION BY phase, tenant, level),
    max(n) OVER (PARTITION BY phase, tenant ORDER BY level, cohort),
    min(n) OVER (PARTITION BY phase, tenant),
    max(n) OVER (PARTITION BY phase ORDER BY tenant, level, cohort),
    min(n) OVER (PARTITION BY phase)) AS pool
  FROM numbered
), pools AS (
  SELECT phase, tenant, level, cohort, pool, sum(active) OVER w AS active, sum(models) OVER w AS models
  FROM nearest WHERE pool IS NOT NULL WINDOW w AS (PARTITION BY pool)
)
SELECT phase, tenant, level, cohort, pool,
  CASE WHEN {keeps_all} THEN 1 ELSE (32 * active + 1000)::float8 / models::float8 END AS share
FROM pools WHERE {keeps_all} OR active > 0
