-- Both ends of this connection as the server sees them (empty for a Unix socket), and the data directory if the role
-- may see it.
SELECT coalesce(host(inet_server_addr()), ''), coalesce(host(inet_client_addr()), ''), coalesce(inet_client_port(), 0),
       coalesce((SELECT setting FROM pg_settings WHERE name = 'data_directory'), '')
