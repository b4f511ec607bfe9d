-- The server's state, and notes about what the role cannot see. It follows findings.Shared.
, hidden AS (
  SELECT count(*) FILTER (WHERE CASE relkind WHEN 'S' THEN NOT has_sequence_privilege(oid, 'USAGE, SELECT') END) AS sequences,
    count(*) FILTER (WHERE relkind = 'r' AND NOT (has_schema_privilege(relnamespace, 'USAGE')
      AND has_table_privilege(oid, 'SELECT'))) AS tables,
    count(*) FILTER (WHERE relkind = 'r' AND row_security_active(oid)) AS secured,
    count(*) FILTER (WHERE relkind = 'r' AND relpersistence = 'u') AS unlogged,
    count(*) FILTER (WHERE relkind = 'r' AND oid IN (SELECT oid FROM locked)) AS locked
  FROM relations
)
SELECT json_build_object('Database', current_database(), 'Now', now(), 'Standby', pg_is_in_recovery(),
  'Version', split_part(current_setting('server_version'), ' ', 1),
  'Identity', (SELECT oid || ' ' || datname || ' ' || (pg_control_system()).system_identifier FROM pg_database
    WHERE datname = current_database()),
  'StatisticsDays', CASE WHEN pg_is_in_recovery() THEN 0 ELSE seconds / 86400 END,
  'Unreadable', tables + sequences > 0,
  'Notes', array_remove(ARRAY[
    CASE WHEN tables + sequences > 0 THEN format('The role may not read %s tables and %s sequences, so keys and growth '
      'may be missed. To allow it: GRANT pg_read_all_data TO %I;', tables, sequences, current_user) END,
    CASE WHEN secured > 0 THEN format('Tables that were not sampled because of row-level security: %s. To allow it: '
      'ALTER ROLE %I BYPASSRLS;', secured, current_user) END,
    CASE WHEN locked > 0 THEN format('Tables that were skipped because they are locked: %s. Run the report again.', locked) END,
    CASE WHEN unlogged > 0 THEN format('Unlogged tables, whose keys and growth are not checked: %s.', unlogged) END,
    CASE WHEN pg_is_in_recovery() THEN 'This server is a standby. Unused indexes, autovacuum, archiving and the '
      'transactions and slots of the primary can only be checked on the primary.' END], NULL))
FROM hidden, period
