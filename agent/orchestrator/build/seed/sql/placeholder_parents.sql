-- Numbers a parent's keys. The numbers restart for each value of the key's columns that the child has captured.
CREATE UNLOGGED TABLE %[1]s AS
SELECT %[2]s, row_number() OVER (PARTITION BY %[3]s 0::int ORDER BY %[2]s) AS "fs$rank"
FROM %[4]s p WHERE ROW(%[2]s) IS NOT NULL;
CREATE INDEX ON %[1]s (%[3]s "fs$rank");
ANALYZE %[1]s
