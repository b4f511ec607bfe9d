-- Returns the number of each parent's first row, if nearly all parents number their rows from it without gaps.
WITH parents AS (
  SELECT min({number})::bigint AS low, max({number})::bigint AS high, count(*) AS rows
  FROM {table} t WHERE {is_chosen} GROUP BY {scope}
)
SELECT (
  SELECT first FROM parents, (VALUES (0), (1)) v(first) GROUP BY first
  HAVING sum(rows - 1) >= {min_rows} AND avg((low = first AND high = first + rows - 1)::integer) >= {threshold})
