-- The folders of tablespaces outside of the data directory, the oldest first.
SELECT pg_tablespace_location(oid) FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE '/%' ORDER BY oid
