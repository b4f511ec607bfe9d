DO $$
DECLARE r name;
BEGIN
  FOR r IN SELECT rolname FROM pg_roles WHERE rolname NOT LIKE 'pg\_%' AND rolname <> current_user LOOP
    EXECUTE format('ALTER ROLE %I LOGIN CONNECTION LIMIT -1 VALID UNTIL ''infinity''', r);
  END LOOP;
END
$$;
