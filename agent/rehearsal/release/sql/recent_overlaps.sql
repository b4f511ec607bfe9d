-- Finds the recent versions that got a range while another row with their key had an overlapping one. The join compares
-- all pairs with one key, so the versions that overlap no new one are left out first.
WITH foreshadow_spans AS (
  SELECT row_number() OVER () AS id, dense_rank() OVER (ORDER BY {expression}) AS key, {range} AS span,
         valid_from, valid_to, foreshadow_is_new
    FROM ({versions}) versions WHERE {condition}
), foreshadow_near AS MATERIALIZED (
  SELECT * FROM foreshadow_spans WHERE span && (SELECT range_agg(span) FROM foreshadow_spans WHERE foreshadow_is_new))
SELECT valid_from AS written_at, false AS violates FROM recent
UNION ALL
SELECT written.valid_from, true FROM foreshadow_near written
 WHERE foreshadow_is_new AND EXISTS (
   SELECT FROM foreshadow_near other
    WHERE other.key = written.key AND other.id <> written.id AND other.span && written.span
      AND other.valid_from <= written.valid_from AND written.valid_from < coalesce(other.valid_to, '9999-01-01'))
