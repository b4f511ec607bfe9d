GRANT pg_write_all_data TO foreshadow_approver;
DO $$
DECLARE r name;
BEGIN
  FOR r IN SELECT rolname FROM pg_roles WHERE rolname NOT LIKE 'pg\_%' AND rolname NOT IN (current_user, 'foreshadow_approver') LOOP
    EXECUTE format('GRANT %I TO foreshadow_approver', r);
  END LOOP;
END
$$;
