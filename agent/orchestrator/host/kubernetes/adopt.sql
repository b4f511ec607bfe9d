-- A session cannot rename its own role, so another role does it. All statements run in one transaction.
CREATE ROLE foreshadow_unused_superuser SUPERUSER;
SET SESSION AUTHORIZATION foreshadow_unused_superuser;
ALTER ROLE postgres RENAME TO foreshadow_instance_owner;
CREATE ROLE postgres SUPERUSER LOGIN;
RESET SESSION AUTHORIZATION;
DROP ROLE foreshadow_unused_superuser;
