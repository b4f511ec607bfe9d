-- Stores column statistics like ANALYZE: values as arrays of the column's type, with the operators of its default
-- B-tree operator class. Each statistics kind has a fixed slot, which may be empty.
--
-- Reading a domain value runs its constraints, which may call user-defined functions that a superuser must not run.
-- Such values are stored as the base type, which is equivalent for the planner. Composite types, and arrays or ranges
-- of domains, keep only their counts.
WITH given AS (
  SELECT r.*, a."Number" AS attnum, b.oid AS type, a."Collation" AS collation, e.oid AS element,
         b.oid = 'tsvector'::regtype AS search,
         b.typtype IN ('b', 'e', 'r', 'm') AND coalesce(e.typtype, s.typtype, 'b') IN ('b', 'e') AS readable
    FROM json_to_recordset($1) r(relation oid, attribute json, inherited bool, null_frac real, width int,
           "distinct" real, correlation real, common text[], common_freqs real[], histogram text[], elements text[],
           element_freqs real[], element_counts real[], range_lengths float8[], range_empty real, range_bounds text[])
   CROSS JOIN json_to_record(r.attribute) a("Number" int2, "TypeOID" oid, "Collation" oid)
    JOIN pg_type t ON t.oid = a."TypeOID"
    JOIN pg_type b ON b.oid = CASE t.typtype WHEN 'd' THEN t.typbasetype ELSE t.oid END
    LEFT JOIN pg_type e ON e.oid = b.typelem AND b.typcategory = 'A'
    LEFT JOIN pg_range g ON b.oid IN (g.rngtypid, g.rngmultitypid)
    LEFT JOIN pg_type s ON s.oid = g.rngsubtype
), wanted AS (
  SELECT type FROM given UNION SELECT element FROM given WHERE element IS NOT NULL
), operators AS (
  SELECT w.type, o.equal, o.less
    FROM wanted w JOIN pg_type t ON t.oid = w.type
    LEFT JOIN LATERAL (
      SELECT equal.amopopr AS equal, less.amopopr AS less
        FROM pg_opclass c
        JOIN pg_am m ON m.oid = c.opcmethod AND m.amname IN ('btree', 'hash')
        JOIN pg_type i ON i.oid = c.opcintype
        JOIN pg_amop equal ON equal.amopfamily = c.opcfamily
                          AND equal.amoplefttype = i.oid AND equal.amoprighttype = i.oid
                          AND equal.amopstrategy = CASE m.amname WHEN 'btree' THEN 3 ELSE 1 END
        LEFT JOIN pg_amop less ON m.amname = 'btree' AND less.amopfamily = c.opcfamily AND less.amoplefttype = i.oid
                              AND less.amoprighttype = i.oid AND less.amopstrategy = 1
       WHERE c.opcdefault
         AND (i.oid = t.oid
              OR i.oid = CASE WHEN t.typcategory = 'A' THEN 'anyarray'::regtype
                              WHEN t.typtype = 'e' THEN 'anyenum'::regtype
                              WHEN t.typtype = 'r' THEN 'anyrange'::regtype
                              WHEN t.typtype = 'm' THEN 'anymultirange'::regtype
                              WHEN t.typtype = 'c' THEN 'record'::regtype END
              OR EXISTS (SELECT FROM pg_cast k WHERE k.castsource = t.oid AND k.casttarget = i.oid
                                                 AND k.castmethod = 'b' AND k.castcontext = 'i'))
       ORDER BY m.amname, i.oid <> t.oid, NOT i.typispreferred, i.oid LIMIT 1) o ON true
)
INSERT INTO pg_statistic (starelid, staattnum, stainherit, stanullfrac, stawidth, stadistinct,
  stakind1, staop1, stacoll1, stanumbers1, stavalues1, stakind2, staop2, stacoll2, stavalues2,
  stakind3, staop3, stacoll3, stanumbers3, stakind4, staop4, stacoll4, stanumbers4, stavalues4,
  stakind5, staop5, stacoll5, stanumbers5, stavalues5)
SELECT g.relation, g.attnum, coalesce(g.inherited, false), g.null_frac, g.width, g."distinct",
  CASE WHEN k.common THEN 1 ELSE 0 END, CASE WHEN k.common THEN o.equal ELSE 0 END,
  CASE WHEN k.common THEN g.collation ELSE 0 END, CASE WHEN k.common THEN g.common_freqs END,
  CASE WHEN k.common THEN array_in(g.common::text::cstring, g.type, -1) END,
  CASE WHEN k.histogram THEN 2 ELSE 0 END, CASE WHEN k.histogram THEN o.less ELSE 0 END,
  CASE WHEN k.histogram THEN g.collation ELSE 0 END,
  CASE WHEN k.histogram THEN array_in(g.histogram::text::cstring, g.type, -1) END,
  CASE WHEN k.correlation THEN 3 ELSE 0 END, CASE WHEN k.correlation THEN o.less ELSE 0 END,
  CASE WHEN k.correlation THEN g.collation ELSE 0 END, CASE WHEN k.correlation THEN ARRAY[g.correlation] END,
  CASE WHEN k.elements THEN 4 WHEN k.ranges THEN 6 ELSE 0 END,
  CASE WHEN k.elements THEN e.equal WHEN k.ranges THEN '<(float8,float8)'::regoperator ELSE 0 END,
  CASE WHEN NOT k.elements THEN 0 WHEN g.search THEN 100 ELSE g.collation END,
  CASE WHEN k.elements THEN g.element_freqs WHEN k.ranges THEN ARRAY[coalesce(g.range_empty, 0)] END,
  CASE WHEN k.elements THEN array_in(g.elements::text::cstring, e.type, -1)
       WHEN k.ranges THEN array_in(g.range_lengths::text::cstring, 'float8'::regtype, -1) END,
  CASE WHEN k.counts THEN 5 WHEN k.ranges THEN 7 ELSE 0 END, CASE WHEN k.counts THEN e.equal ELSE 0 END,
  CASE WHEN k.counts THEN g.collation ELSE 0 END, CASE WHEN k.counts THEN g.element_counts END,
  CASE WHEN k.ranges THEN array_in(g.range_bounds::text::cstring, g.type, -1) END
  FROM given g
  LEFT JOIN operators o ON o.type = g.type
  LEFT JOIN LATERAL (SELECT g.element AS type, x.equal FROM operators x WHERE x.type = g.element
                     UNION ALL SELECT 'text'::regtype, '=(text,text)'::regoperator WHERE g.search) e ON true
  CROSS JOIN LATERAL (SELECT coalesce(cardinality(g.common), 0) > 0 AND o.equal IS NOT NULL AND g.readable AS common,
                             coalesce(cardinality(g.histogram), 0) > 1 AND o.less IS NOT NULL
                               AND g.readable AS histogram,
                             g.correlation IS NOT NULL AND o.less IS NOT NULL AS correlation,
                             coalesce(cardinality(g.elements), 0) > 0 AND e.equal IS NOT NULL
                               AND g.readable AS elements,
                             coalesce(cardinality(g.element_counts), 0) > 0 AND e.equal IS NOT NULL AS counts,
                             coalesce(cardinality(g.range_bounds), 0) > 0 AND g.readable AS ranges) k
