-- u is a random number from 0 to 1 for each x and salt, arrival when the i-th came: the first in 90 days, the others in
-- the next 90.
CREATE FUNCTION u(x bigint, salt int) RETURNS float8 LANGUAGE sql IMMUTABLE PARALLEL SAFE
  RETURN (hashint8extended(x, salt) & 1048575) / 1048576.0::float8;
CREATE FUNCTION arrival(i bigint, first int, whole int) RETURNS timestamptz LANGUAGE sql IMMUTABLE PARALLEL SAFE
  RETURN timestamptz '2026-01-01 00:00Z' + CASE WHEN i <= first THEN i / first::float8 ELSE 1 + (i - first) / (whole - first)::float8 END * interval '90 days';
