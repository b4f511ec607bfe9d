-- Foreign keys, and columns such as order_id that have none but are named after a table of their schema.
WITH tables AS (
  SELECT c.oid, c.relnamespace, n.nspname || '.' || c.relname AS name, lower(replace(c.relname, '_', '')) AS word
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
   WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND n.nspname <> 'pg_catalog'
), keys AS (SELECT conrelid, confrelid, conkey FROM pg_constraint WHERE contype = 'f'),
nouns AS MATERIALIZED (
  SELECT c.name, c.relnamespace, unnest(ARRAY[noun, noun || 's', noun || 'es', left(noun, -1) || 'ies']) AS word
    FROM tables c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND a.attname ~ '.(_id|Id|ID)$',
         lower(replace(left(a.attname, -2), '_', '')) noun
   WHERE NOT EXISTS (SELECT FROM keys WHERE conrelid = c.oid AND a.attnum = ANY (conkey))
     AND (SELECT count(*) FROM tables) <= 2000 -- with more, guessing would take too much of the primary's time
)
SELECT child, parent, bool_and(guessed)
  FROM (SELECT c.name, p.name, false FROM keys JOIN tables c ON c.oid = conrelid JOIN tables p ON p.oid = confrelid
        UNION ALL
        SELECT c.name, p.name, true FROM nouns c JOIN tables p USING (relnamespace, word)) r (child, parent, guessed)
 WHERE child <> parent
 GROUP BY 1, 2 ORDER BY 1, 2
