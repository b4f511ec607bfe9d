-- The role of approvers who have no role on the primary. It has only the grants on schema foreshadow, and CONNECT where
-- PUBLIC lacks it.
DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'foreshadow_approver') THEN CREATE ROLE foreshadow_approver LOGIN; END IF;
  IF NOT has_database_privilege('foreshadow_approver', current_database(), 'CONNECT') THEN
    EXECUTE format('GRANT CONNECT ON DATABASE %I TO foreshadow_approver', current_database());
  END IF;
END $$;

CREATE SCHEMA foreshadow;
COMMENT ON SCHEMA foreshadow IS 'History, forecasts, governance and predictive instances of this source';
GRANT USAGE ON SCHEMA foreshadow TO PUBLIC;
