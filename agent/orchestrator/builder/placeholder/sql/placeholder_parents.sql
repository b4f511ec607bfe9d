-- Numbers a parent's keys. The numbers restart for each value of the key's columns that the child has captured.
CREATE UNLOGGED TABLE {keys} AS
SELECT {columns}, row_number() OVER (PARTITION BY {captured} 0::int ORDER BY {columns}) AS "fs$rank"
FROM {parent} p WHERE ROW({columns}) IS NOT NULL;
CREATE INDEX ON {keys} ({captured} "fs$rank");
ANALYZE {keys}
