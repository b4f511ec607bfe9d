-- Defines pg_temp.replace_rows, which replaces the rows of a table by those given as text. It runs as the table's
-- owner, because constraints and indexes may call users' functions, which must not run as the superuser.
SET session_replication_role = replica;
CREATE FUNCTION pg_temp.replace_rows(name text, columns text, lines text[]) RETURNS void LANGUAGE plpgsql
  SECURITY DEFINER AS $$
BEGIN
  SET CONSTRAINTS ALL IMMEDIATE;
  EXECUTE format('DELETE FROM ONLY %s', name);
  EXECUTE format('INSERT INTO %1$s (%2$s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM unnest($1::%1$s[])', name, columns)
    USING lines;
END $$;
