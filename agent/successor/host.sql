-- Returns the extensions and locales available on this host.
SELECT 'extension', name::text, coalesce(default_version, '') FROM pg_available_extensions
UNION ALL
SELECT 'locale', collname::text, coalesce(pg_collation_actual_version(oid), '') FROM pg_collation
