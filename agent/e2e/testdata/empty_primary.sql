-- A primary without tables. analyst may read the history of tables that no longer exist.
CREATE ROLE analyst LOGIN BYPASSRLS IN ROLE pg_read_all_data;

-- Move past the WAL of the stored primaries, whose positions would otherwise be ambiguous.
SELECT pg_create_restore_point('filler'), pg_switch_wal() FROM generate_series(1, 3);
