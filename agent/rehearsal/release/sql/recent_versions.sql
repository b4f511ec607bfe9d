-- The recent versions, and the older ones that are still current.
SELECT {columns}, valid_from, valid_to, foreshadow_is_new FROM recent
UNION ALL
SELECT {columns}, valid_from, valid_to, false FROM {table} VERSIONS BETWEEN MINVALUE AND MAXVALUE
 WHERE valid_from <= {since} AND valid_to IS NULL
