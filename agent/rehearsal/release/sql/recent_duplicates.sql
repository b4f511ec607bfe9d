-- Finds the recent versions that got a key while another row had it.
SELECT valid_from AS written_at, foreshadow_is_new AND {condition} AND valid_from < max(coalesce(valid_to, '9999-01-01'))
         OVER (PARTITION BY {condition}, {expression} ORDER BY valid_from, foreshadow_is_new
               ROWS BETWEEN UNBOUNDED PRECEDING AND 1 PRECEDING) AS violates
  FROM ({versions}) versions
