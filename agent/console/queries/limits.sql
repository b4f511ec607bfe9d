SELECT limit_kind, object, current_value, max_value, unit, p10, p50, p90, note,
       nullif(count(*) FILTER (WHERE p10 IS NULL AND (note LIKE '%too little history%' OR note = 'no values')) OVER (), 0)
         AS unjudged
  FROM foreshadow.latest_limits
 WHERE strpos(lower(object), lower($1)) > 0
 ORDER BY p10 NULLS LAST, p50 NULLS LAST, current_value / nullif(max_value, 0) DESC NULLS LAST, object, limit_kind
 LIMIT 51 OFFSET $2;
