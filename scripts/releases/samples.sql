-- For each table with a primary key, returns a query for about 1,000 rows, which selects the same keys every time.
-- Its result is [table, whether the application has read the table, {key: row}].
SELECT format('SELECT jsonb_build_array(%L, %L::boolean, coalesce(jsonb_object_agg(%3$s, sampled), ''{}''))'
              ' FROM %1$I sampled WHERE hashtext(%3$s) %% %4$s = 0',
              relname, reads.texts ~* ('(from|join) "?' || relname || '\M'), key.text, 1 + reltuples::bigint / 1000)
FROM pg_class
JOIN pg_constraint ON conrelid = pg_class.oid AND contype = 'p',
LATERAL (SELECT format('row(%s)::text', string_agg(quote_ident(attname), ', '))
         FROM pg_attribute WHERE attrelid = conrelid AND attnum = ANY (conkey)) key (text),
(SELECT string_agg(query, ' ') FROM pg_stat_statements
 WHERE userid <> current_user::regrole AND query ~* '^\s*(select|with)') reads (texts)
WHERE relnamespace = 'public'::regnamespace AND relname <> 'alembic_version'
