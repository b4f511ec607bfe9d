-- Writes the new rows, with their numbers, to a staging table in which their keys can be repaired.
DROP TABLE IF EXISTS {stage};
CREATE UNLOGGED TABLE {stage} (LIKE {table} INCLUDING CONSTRAINTS INCLUDING GENERATED);
ALTER TABLE {stage} ADD COLUMN "fs$j" bigint;
INSERT INTO {stage} ({columns}, "fs$j") SELECT {values}, d."fs$j" FROM {rows}
