-- Connected roles whose passwords expire. A session that began after the expiry did not need the password.
SELECT json_build_object('Object', rolname, 'Name', quote_ident(rolname), 'Until', rolvaliduntil)
FROM pg_roles r WHERE rolcanlogin AND rolvaliduntil < now() + interval '1 year'
  AND EXISTS (SELECT FROM pg_stat_activity WHERE usesysid = r.oid AND coalesce(backend_start, now()) < rolvaliduntil)
ORDER BY rolname
