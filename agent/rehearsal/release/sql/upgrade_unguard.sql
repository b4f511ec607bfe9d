-- Reverts upgrade_guard.sql.
UPDATE pg_proc SET prosecdef = false, proconfig = nullif(array_remove(proconfig, 'foreshadow.guard=on'), '{}')
 WHERE 'foreshadow.guard=on' = ANY (proconfig);
