-- The places of the rows that were written last, as the table itself has them, among those that a search can find.
SELECT coalesce(array_agg(place::text), '{}') FROM (
  SELECT ctid AS place FROM ONLY /*table*/ WHERE (/*predicate*/) AND /*key*/ /*operator*/ /*value*/
  ORDER BY age(xmin) LIMIT 20) latest
