-- Returns the settings that should match on both servers. Settings for locations, sizing, logging and replication
-- sources are omitted, and so are the TCP settings, which read as zero over a Unix-domain socket.
SELECT name, current_setting(name) FROM pg_settings
WHERE context IN ('user', 'superuser', 'superuser-backend', 'backend', 'sighup') AND name !~
  '^(transaction_|primary_|recovery_|restore_|promote_|archive_cleanup_|sync|hot_standby|ssl_.*file$|krb_|log_(dir|file|trunc)|pg_prewarm|tcp_)'
