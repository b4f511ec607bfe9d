-- Extends relation files to the size in the catalog, because the planner reads the file size. The added part is sparse
-- and reads as unused pages. Only a sample has files shorter than the catalog says.
COPY (
  SELECT pg_relation_filepath(c.oid), l.length
  FROM pg_class c CROSS JOIN LATERAL (SELECT relpages * current_setting('block_size')::bigint AS length) l
  WHERE relkind IN ('r', 'i') AND c.oid >= 16384 AND length > pg_relation_size(c.oid)
) TO PROGRAM 'while read -r path length; do truncate -s "$length" "$path" || exit 1; done'
