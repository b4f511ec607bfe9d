-- The types of extended statistics accept no input, so temporary casts from bytea are needed to store them.
CREATE CAST (bytea AS pg_ndistinct) WITHOUT FUNCTION;
CREATE CAST (bytea AS pg_dependencies) WITHOUT FUNCTION;
