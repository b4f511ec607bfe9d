-- Scales the planner statistics of a sample to the full tables. $1 has each table's row factor, and $2 each foreign
-- key's factor of distinct parents. The files are later extended to relpages, up to one 1 GB segment so that scans stay
-- fast. On average, the last page is half empty.
WITH given AS (
  SELECT oid, factor FROM json_to_recordset($1) r(oid oid, factor float8)
), tables AS (
  SELECT c.oid, factor
  FROM given g JOIN pg_class c ON c.relkind IN ('r', 'p') AND coalesce(pg_partition_root(c.oid)::oid, c.oid) = g.oid
), relations AS (
  SELECT oid, factor, 0 AS first FROM tables
  UNION ALL SELECT i.indexrelid, factor, 1 FROM tables t JOIN pg_index i ON i.indrelid = t.oid
), keys AS ( -- a parent sampled with all its children is rarer in the full table; others have only some here
  UPDATE pg_statistic s SET
    stadistinct = CASE WHEN stadistinct > 0 THEN stadistinct * k.factor
                       ELSE greatest(-1, stadistinct * k.factor / t.factor) END,
    stanumbers1 = CASE WHEN stakind1 <> 1 THEN stanumbers1 -- kind 1 is the most common values
                       ELSE (SELECT array_agg(greatest(f / k.factor, CASE WHEN NOT k.whole THEN f - sqrt(f / k.rows) END) ORDER BY n)
                             FROM unnest(stanumbers1) WITH ORDINALITY u(f, n)) END
  FROM tables t JOIN json_to_recordset($2) k(oid oid, number int2, factor float8, rows float8, whole bool) USING (oid)
  WHERE s.starelid = t.oid AND s.staattnum = k.number
)
UPDATE pg_class c SET reltuples = c.reltuples * factor, relpages = pages,
  relallvisible = CASE WHEN m.amname = 'heap' THEN pages ELSE c.relallvisible END
FROM relations r JOIN pg_class o USING (oid) LEFT JOIN pg_am m ON m.oid = o.relam
CROSS JOIN LATERAL (
  SELECT CASE WHEN o.relpages <= first OR m.amname IS NULL OR m.amname NOT IN ('heap', 'btree') THEN o.relpages
              ELSE greatest(o.relpages, least(first + ceil((o.relpages - first - 0.5) * factor), 131072)) END AS pages) l
WHERE c.oid = r.oid
