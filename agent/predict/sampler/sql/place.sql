-- The two ends of this session as the server sees them, empty for a socket in the file system, and the folder of its
-- data where the role may know it.
SELECT coalesce(host(inet_server_addr()), ''), coalesce(host(inet_client_addr()), ''), coalesce(inet_client_port(), 0),
       coalesce((SELECT setting FROM pg_settings WHERE name = 'data_directory'), '')
