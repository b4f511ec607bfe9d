SELECT s.id AS series, s.kind, s.object, s.measure, s.unit, s.source, to_microseconds(s.step_us) AS step,
  coalesce(p.points, 0) AS points, p.first_at, p.last_at, CASE WHEN shown THEN p.last_value END AS last_value,
    s.text AS description
FROM (FROM series SELECT *, NOT starts_with(id, /*private*/) OR list_has_any(/*keys*/,
  ['*', regexp_replace(id, '^[^:]*:|\.[^.]*$', '', 'g')]) AS shown) s LEFT JOIN (
  SELECT id, count(*) AS points, min(ts) AS first_at, max(ts) AS last_at, arg_max(value, ts) AS last_value FROM points
    GROUP BY id
) p ON p.id = s.id
WHERE s.shown
