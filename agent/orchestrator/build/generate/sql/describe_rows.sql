-- Describes each row twice: as a model at the start of a step, and as an heir at its end.
SELECT t.{key} AS key, v.is_model, hash_record_extended(ROW({phase}), 0) AS phase,
  hash_record_extended(ROW({tenant}), 0) AS tenant, floor(1.5 * ln(1 + {activity})) AS level, {activity} AS activity,
  {cohort} AS cohort, {age} AS age, {progress} AS progress, ({changed}) IS TRUE AS changed,
  (v.is_model AND ({changed}) OR {unsettled}) IS TRUE AS is_active
FROM {table} t{joins}, (VALUES (true, {since}), (false, {end})) v (is_model, at)
WHERE isfinite({created}) AND ({created} <= v.at OR NOT v.is_model)
