-- Planning a statement may call user-defined functions. A superuser must not do that, even after SET ROLE, which a
-- function could reset. Statements are therefore planned in a function that runs as an unprivileged role, where the
-- role cannot be changed. The caller rolls all of this back.
SET LOCAL log_min_messages = fatal; -- a failing statement can contain values from the statistics
CREATE ROLE foreshadow_explains BYPASSRLS IN ROLE pg_read_all_data, pg_write_all_data;
CREATE SCHEMA foreshadow_explains AUTHORIZATION foreshadow_explains;
CREATE FUNCTION foreshadow_explains.plan(sql text) RETURNS json LANGUAGE plpgsql SECURITY DEFINER
  SET plan_cache_mode = force_generic_plan AS $$
DECLARE
  answer json;
  nulls text;
BEGIN
  IF current_setting('server_version_num')::int >= 160000 AND sql ~ '[$][0-9]' THEN -- GENERIC_PLAN prunes less
    EXECUTE 'EXPLAIN (FORMAT JSON, VERBOSE, GENERIC_PLAN) ' || sql INTO answer;
    RETURN answer;
  END IF;
  IF EXISTS (SELECT FROM pg_prepared_statements WHERE name = 'foreshadow_explained') THEN -- the last one failed
    DEALLOCATE foreshadow_explained;
  END IF;
  EXECUTE 'PREPARE foreshadow_explained AS ' || sql;
  SELECT '(' || string_agg('NULL', ', ') || ')' INTO nulls FROM pg_prepared_statements, unnest(parameter_types)
   WHERE name = 'foreshadow_explained';
  EXECUTE 'EXPLAIN (FORMAT JSON, VERBOSE) EXECUTE foreshadow_explained' || coalesce(nulls, '') INTO answer;
  RETURN answer;
END
$$;
ALTER FUNCTION foreshadow_explains.plan(text) OWNER TO foreshadow_explains;
