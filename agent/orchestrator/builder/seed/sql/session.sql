-- The settings of the sessions that load and generate rows.
SET synchronous_commit = off;
SET TimeZone = 'UTC';
SET DateStyle = 'ISO';
SET client_min_messages = error;
SET jit = off;
SET synchronize_seqscans = off;
-- The tables have no statistics yet, and hash joins suit whole tables.
SET enable_nestloop = off;
SET enable_mergejoin = off;
