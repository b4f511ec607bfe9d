SELECT series, unit, last_value, description
  FROM foreshadow.series
 WHERE kind <> 'changes'
   AND CASE WHEN $1 = '' THEN kind IN ('host', 'load') AND strpos(series, ':') = 0
            ELSE strpos(lower(concat_ws(' ', series, description)), lower($1)) > 0 END
 ORDER BY kind <> 'host', strpos(series, ':') > 0, CASE WHEN strpos(series, ':') > 0 THEN last_value END DESC NULLS LAST, series
 LIMIT 51 OFFSET $2;
