-- The event triggers of deploy/sql/publication_trigger.sql: whether they exist, whether the role may create them, and
-- their version.
SELECT count(e.oid) = 3, rolsuper AND NOT pg_is_in_recovery(),
  coalesce(max(obj_description(e.oid, 'pg_event_trigger')), '')
FROM pg_roles LEFT JOIN pg_event_trigger e ON e.evtenabled <> 'D'
  AND e.evtname IN ('foreshadow_before_alter_table', 'foreshadow_after_alter_table', 'foreshadow_after_drop')
WHERE rolname = current_user GROUP BY rolsuper
