-- The transactions that may have changed rows of these tables. They hold their locks until their changes are visible.
SELECT relation::int8, virtualtransaction FROM pg_locks
WHERE locktype = 'relation' AND granted AND relation = ANY ($1::int8[]::oid[])
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
  AND mode NOT IN ('AccessShareLock', 'RowShareLock', 'ShareUpdateExclusiveLock', 'ShareLock')
