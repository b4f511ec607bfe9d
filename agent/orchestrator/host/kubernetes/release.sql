-- The primary's role keeps its objects and privileges under the new name. The operator gets a new role without members.
ALTER ROLE postgres RENAME TO foreshadow_postgres;
CREATE ROLE postgres SUPERUSER LOGIN;
