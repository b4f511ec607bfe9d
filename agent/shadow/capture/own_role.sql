-- Returns the role, the database, and whether the role may replicate and may create objects in the database.
SELECT current_user::text, current_database()::text,
       rolreplication OR rolsuper OR coalesce(pg_has_role(to_regrole('rds_replication'), 'USAGE'), false),
       has_database_privilege(current_database(), 'CREATE')
FROM pg_roles WHERE rolname = current_user
