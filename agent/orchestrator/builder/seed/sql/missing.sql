-- The keys of missing parents, in a fixed order.
SELECT DISTINCT {key} AS key FROM {child} c WHERE {is_orphan} ORDER BY key
