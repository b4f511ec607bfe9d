SELECT count(*) FILTER (WHERE check_name = 'rows') AS tables,
       sum(actual_rows) FILTER (WHERE check_name = 'rows') AS rows,
       nullif(count(*) FILTER (WHERE check_name = 'rows' AND actual_rows <> projected_rows), 0) AS differing,
       nullif(count(DISTINCT relation)
         FILTER (WHERE check_name IN ('unique keys', 'foreign keys') AND result NOT LIKE '%, 0 not'), 0) AS invalid,
       nullif(count(*) FILTER (WHERE check_name = 'note'), 0) AS notes,
       max(result) FILTER (WHERE check_name = 'backtest') AS backtest,
       nullif(count(*), 0) AS checks
  FROM foreshadow.instance_reports
 WHERE name = $1;
