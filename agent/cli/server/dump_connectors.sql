-- Lists the extensions, languages and wrappers that can reach other servers. postgres_fdw cannot without user mappings.
SELECT extname FROM pg_extension WHERE extname IN ('dblink', 'http', 'pg_net', 'plproxy', 'aws_s3', 'aws_lambda')
UNION SELECT lanname FROM pg_language WHERE lanispl AND NOT lanpltrusted
UNION SELECT fdwname FROM pg_foreign_data_wrapper WHERE fdwhandler <> 0 AND fdwname <> 'postgres_fdw'
