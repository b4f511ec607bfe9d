-- Makes pg_stat_statements omit about half of the statements in this database. Their work still reaches the tables'
-- counters. The extension's view calls the replaced function, and the original one continues as all_statements.
DO $$
DECLARE
    definition text := pg_get_functiondef('pg_stat_statements(boolean)'::regprocedure);
    signature text := split_part(definition, 'LANGUAGE', 1);
BEGIN
    EXECUTE replace(definition, 'public.pg_stat_statements(', 'public.all_statements(');

    -- Statements that differ only in the length of a list of parameters have the same hash.
    EXECUTE signature || $body$ LANGUAGE sql AS $filter$
        SELECT * FROM public.all_statements(true)
        WHERE left(md5(regexp_replace(query, '\$\d+(, *\$\d+)*', '?', 'g')), 1) < '8' COLLATE "C"
    $filter$ $body$;
END $$;

-- As a member of the extension, the function is not copied to an instance.
ALTER EXTENSION pg_stat_statements ADD FUNCTION all_statements(boolean);
