-- Gives each row a model. The input comes from describe_rows.sql.
--
-- Within a stratum, heirs and models are paired by rank, so that all models are used equally often. A stratum without
-- models borrows those of the nearest one in the same phase. Heirs in the same state are shuffled, or all that change
-- their state would lie in adjacent pages.
CREATE UNLOGGED TABLE {models} AS
WITH numbered AS MATERIALIZED (
  SELECT *, row_number() OVER (ORDER BY is_model, phase, tenant, level, cohort, progress, activity,
    CASE WHEN NOT is_model AND progress > 0 THEN hashtextextended(key::text, {seed}) END, age, key) AS n
  FROM ({described}) described
), strata AS MATERIALIZED (
  SELECT phase, tenant, level, cohort,
    min(n) FILTER (WHERE is_model) AS first_model, count(*) FILTER (WHERE is_model) AS models,
    min(n) FILTER (WHERE NOT is_model) AS first_heir, count(*) FILTER (WHERE NOT is_model) AS heirs
  FROM numbered GROUP BY phase, tenant, level, cohort
), nearest AS (
  SELECT first_heir, heirs, coalesce(
    max(first_model) OVER (PARTITION BY phase, tenant, level ORDER BY cohort),
    min(first_model) OVER (PARTITION BY phase, tenant, level),
    max(first_model) OVER (PARTITION BY phase, tenant ORDER BY level, cohort),
    min(first_model) OVER (PARTITION BY phase, tenant),
    max(first_model) OVER (PARTITION BY phase ORDER BY tenant, level, cohort),
    min(first_model) OVER (PARTITION BY phase)) AS first_model
  FROM strata
), pairs AS MATERIALIZED (
  SELECT first_heir + i AS heir, first_model + (2 * i + 1) * models / (2 * heirs) AS model
  FROM (SELECT h.*, m.models, generate_series(0, h.heirs - 1) AS i FROM nearest h JOIN strata m USING (first_model)) s
)
SELECT h.key, m.key AS model, h.tenant = m.tenant AS related, m.changed OR h.progress <> m.progress AS changed
FROM pairs JOIN numbered h ON h.n = heir JOIN numbered m ON m.n = model
