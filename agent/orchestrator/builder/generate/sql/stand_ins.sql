-- Extends a parent's plan to the other shifts of a child. With each shift, a donor stands in for the new parents that
-- were created after the previous donor and no later than itself. They have consecutive numbers, so they can take the
-- place of the donor's copies, and none is younger than a child of the donor. The keys are distinct within each shift.
CREATE UNLOGGED TABLE {stand_ins} AS
WITH shifted AS (
  SELECT r, rel, s.shift, p.at - p.shift + s.shift AS at{keys}
  FROM {plan} p, (SELECT unnest(ARRAY[{shifts}]) EXCEPT SELECT shift FROM {plan}) s(shift)
  WHERE period = {period} AND p.at - p.shift > {oldest}
), reached AS ( -- the number of the newest parent at each time
  SELECT r, shift, coalesce(max(number) OVER (ORDER BY at), 0) AS upto FROM (
    SELECT r, shift, at, NULL AS number FROM shifted
    UNION ALL SELECT NULL, NULL, at, before + copies FROM {plan} WHERE copies > 0) s
), ranges AS (
  SELECT *, lag(upto) OVER (PARTITION BY shift ORDER BY at, r) AS before FROM shifted JOIN reached USING (r, shift)
)
SELECT r, rel, period, shift, at, copies, before{keys} FROM {plan}
UNION ALL SELECT -row_number() OVER (ORDER BY shift, r), rel, NULL, shift, at, upto - before, before{keys}
FROM ranges WHERE before IS NOT NULL AND at > {since};
ANALYZE {stand_ins}
