-- Returns the highest counter in a text column. A text's counter is the last run of digits in its numbered part.
SELECT coalesce(max(digits::bigint), 0)
FROM (
  SELECT substr(stem, length(rtrim(stem, '0123456789')) + 1) AS digits
  FROM (
    SELECT foreshadow_seed.to_last_digit(head) AS stem
    FROM (SELECT foreshadow_seed.numbered({column}::text) AS head FROM {table} t OFFSET 0) heads OFFSET 0) stems
  OFFSET 0) counters
WHERE length(digits) BETWEEN 1 AND 15
