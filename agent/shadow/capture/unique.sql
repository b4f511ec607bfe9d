-- The smallest unique index of each table that could be its replica identity.
SELECT DISTINCT ON (i.indrelid) i.indrelid::int8, c.relname::text
FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
WHERE i.indrelid >= 16384 AND i.indisunique AND i.indimmediate AND i.indisvalid
  AND i.indpred IS NULL AND i.indexprs IS NULL
  AND NOT EXISTS (SELECT FROM pg_attribute a
    WHERE a.attrelid = i.indrelid AND (NOT a.attnotnull OR a.attgenerated <> ''
      OR EXISTS (SELECT FROM pg_constraint n WHERE n.conrelid = a.attrelid AND n.contype = 'n' -- since 18
        AND NOT n.convalidated AND n.conkey[1] = a.attnum))
    AND a.attnum = ANY ((string_to_array(i.indkey::text, ' ')::int2[])[1:i.indnkeyatts]))
ORDER BY i.indrelid, i.indnkeyatts, c.relname
