-- Removes the internal options of columns, for a target release that would reject them.
UPDATE pg_attribute
   SET attoptions = nullif(ARRAY(SELECT option FROM unnest(attoptions) option WHERE NOT starts_with(option, 'pg_')), '{}')
 WHERE attrelid >= 16384 AND attoptions IS NOT NULL
