-- The keys of missing parents, in a fixed order.
SELECT DISTINCT %[1]s AS key FROM %[2]s c WHERE %[3]s ORDER BY key
