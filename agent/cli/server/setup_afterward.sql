-- What happens on the primary after setup, as text for the administrator. $1 is the name of the agent's slot.
WITH slot AS (SELECT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1) AS present),
needed AS (
  SELECT concat_ws(', ',
    CASE WHEN current_setting('wal_level') <> 'logical'
      AND (current_setting('wal_level') = 'minimal' OR current_setting('effective_wal_level', true) IS NULL)
      THEN 'wal_level = logical' END,
    CASE WHEN NOT present AND current_setting('max_replication_slots')::int <= (SELECT count(*) FROM pg_replication_slots)
      THEN 'a higher max_replication_slots' END,
    CASE WHEN NOT present AND current_setting('max_wal_senders')::int <= (SELECT count(*) FROM pg_stat_replication)
      THEN 'a higher max_wal_senders' END) AS settings
  FROM slot)
SELECT concat_ws(E'\n  ', E'\nAfterward:',
  CASE WHEN settings = '' THEN 'The primary needs no restart.'
    ELSE 'You restart the primary once, for: ' || settings END,
  CASE WHEN settings <> '' AND NOT EXISTS (SELECT FROM pg_settings WHERE name = 'pg_stat_statements.max')
    THEN 'The same restart should load pg_stat_statements (shared_preload_libraries), which load forecasts need.' END,
  CASE WHEN settings <> ''
    THEN 'Before the restart, change those of these settings that are not listed above.' END,
  CASE WHEN present THEN format('The agent uses the existing replication slot "%s".', $1)
    ELSE format('The agent creates the replication slot "%s", which retains WAL while the agent is stopped.', $1) END)
FROM slot, needed
