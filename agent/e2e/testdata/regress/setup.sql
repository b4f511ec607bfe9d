-- The runner's own objects. The agent has caught up when it shows the newest numbers of the table and the view.
CREATE SCHEMA runner;
CREATE TABLE runner.data_version (n int PRIMARY KEY);
CREATE VIEW runner.schema_version AS SELECT 0 AS n;

-- The constants of queries that read no table: a row for each constant, a column for each type.
CREATE TABLE runner.constants (id serial PRIMARY KEY);
INSERT INTO runner.constants (id) VALUES (0);

-- Stores a constant and returns a subquery that reads it.
CREATE FUNCTION runner.store(constant text, type text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE
  id int;
BEGIN
  EXECUTE format('ALTER TABLE runner.constants ADD COLUMN IF NOT EXISTS %I %s', type, type);
  EXECUTE format('INSERT INTO runner.constants (%I) VALUES (%s) RETURNING id', type, constant) INTO id;
  RETURN format('(SELECT %I FROM runner.constants WHERE id = %s)', type, id);
END $$;

-- Returns a query as PostgreSQL prints it, with the type of each constant.
CREATE FUNCTION runner.normalize(body text) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE 'CREATE TEMP VIEW normalized AS ' || body;
  body := pg_get_viewdef('normalized');
  DROP VIEW normalized;
  RETURN body;
END $$;

-- Most tables of the suite have no key. Their updates would reach the agent only with its next periodic copy.
CREATE FUNCTION runner.identify() RETURNS event_trigger LANGUAGE plpgsql AS $$
DECLARE
  created regclass;
BEGIN
  FOR created IN SELECT c.oid FROM pg_event_trigger_ddl_commands() d JOIN pg_class c ON c.oid = d.objid
    WHERE d.object_type = 'table' AND c.relkind = 'r' AND c.relreplident <> 'f'
  LOOP
    EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', created);
  END LOOP;
END $$;
CREATE EVENT TRIGGER a_identify ON ddl_command_end WHEN TAG IN ('CREATE TABLE', 'CREATE TABLE AS', 'SELECT INTO')
  EXECUTE FUNCTION runner.identify();

-- Returns a statement that gives another session the settings that change answers.
CREATE FUNCTION runner.settings() RETURNS text LANGUAGE sql AS $$
  SELECT 'SELECT ' || string_agg(format('pg_catalog.set_config(%L, %L, false)', s, current_setting(s)), ', ')
  FROM unnest('{search_path, DateStyle, TimeZone, IntervalStyle, extra_float_digits, bytea_output, xmloption, xmlbinary,
    standard_conforming_strings, default_text_search_config, array_nulls, transform_null_equals}'::text[]) s
$$;
