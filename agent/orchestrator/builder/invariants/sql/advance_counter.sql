-- Sets the counters of the parents with new rows. An existing counter never goes back.
UPDATE {holder} p SET {counter} = t."fs$value"
FROM (SELECT {scope}, max(t.{number})::bigint + {offset} AS "fs$value" FROM {table} t GROUP BY {scope} HAVING bool_or({is_new})) t
WHERE {on} AND (coalesce(p.{counter}, -1) < t."fs$value" OR {may_lower} AND p.{counter} > t."fs$value")
