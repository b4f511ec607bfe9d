-- Numbers the new rows of each parent consecutively, after its existing rows.
UPDATE {stage} n SET {number} = s.number
FROM (
  SELECT t."fs$j" AS j, t.{number} AS old,
    coalesce("fs$highest", {first} - 1) + row_number() OVER (PARTITION BY {scope} ORDER BY {order}, t."fs$j") AS number
  FROM {stage} t LEFT JOIN (
    SELECT {scope}, max({number}) AS "fs$highest" FROM {table} WHERE ({scope}) IN (SELECT {scope} FROM {stage})
    GROUP BY {scope}) existing USING ({scope})
  WHERE ROW({scope}, t.{number}) IS NOT NULL) s
WHERE n."fs$j" = s.j AND s.old <> s.number
