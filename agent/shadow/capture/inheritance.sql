WITH RECURSIVE descendant (parent, member) AS (
  SELECT inhparent, inhrelid FROM pg_catalog.pg_inherits WHERE NOT inhdetachpending AND (%s)
  UNION
  SELECT d.parent, i.inhrelid
  FROM descendant d JOIN pg_catalog.pg_inherits i
    ON i.inhparent OPERATOR(pg_catalog.=) d.member AND NOT i.inhdetachpending
)
SELECT parent, pg_catalog.hashtextextended(pg_catalog.string_agg(member::text, ' ' ORDER BY member), 0)::text
FROM descendant GROUP BY parent
