-- Returns the age in seconds of the oldest row that describe_rows.sql would call active.
SELECT coalesce(max(date_part('epoch', CASE WHEN {unsettled} THEN {end} ELSE {since} END - {created})), 0)
FROM {table} t{joins}
WHERE isfinite({created}) AND ({changed} OR {left_state} OR {unsettled})
