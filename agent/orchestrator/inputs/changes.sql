-- Counts the changed rows of each table after an LSN. A TRUNCATE counts as more rows than any table has.
SELECT relation, CASE WHEN bool_or(transaction_type = 'truncate') THEN {all_rows} ELSE count(*) END::BIGINT
FROM ({log}) WHERE lsn > {since} AND transaction_type NOT IN ('ddl', 'message') GROUP BY relation
