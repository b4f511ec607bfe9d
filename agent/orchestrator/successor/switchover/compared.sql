-- Settings that should be the same on two servers, as an application sees them. Left out are those of a server's place,
-- its size, its logs, and what it follows.
SELECT name, current_setting(name) FROM pg_settings
WHERE context IN ('user', 'superuser', 'superuser-backend', 'backend', 'sighup') AND name !~
  '^(transaction_|primary_|recovery_|restore_|promote_|archive_cleanup_|sync|hot_standby|ssl_.*file$|krb_|log_(dir|file|trunc)|pg_prewarm)'
