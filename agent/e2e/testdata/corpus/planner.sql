-- translated
SELECT id FROM tame o WHERE EXISTS (SELECT FROM tame i WHERE i.i4 <> o.i4 AND i.g < o.id) ORDER BY id;

-- translated
SELECT id FROM tame a WHERE NOT EXISTS (SELECT FROM tame b WHERE b.g = a.g AND b.id <> a.id AND b.d > a.d) ORDER BY id;

-- translated
SELECT id, (SELECT i.g + o.i4 FROM tame i WHERE i.id = o.id AND i.g <> o.i4) FROM tame o ORDER BY id;

-- translated
SELECT id, EXISTS (SELECT FROM tame i WHERE i.parent = o.id AND NOT i.g = o.i4) FROM tame o ORDER BY id;

-- translated
SELECT DISTINCT g FROM (SELECT a.g, count(*) OVER (PARTITION BY a.id) n FROM tame a LEFT JOIN tame b ON b.parent = a.id) x WHERE n > 1 ORDER BY g;

-- translated
SELECT id FROM tame WHERE NOT (i4 = id OR (i4 IS NULL AND id IS NULL)) ORDER BY id;

-- translated
SELECT id, i4 = parent OR (i4 IS NULL AND parent IS NULL) FROM tame ORDER BY id;

-- translated
SELECT count(*) FROM tame a JOIN tame b ON a.i4 = b.parent OR (a.i4 IS NULL AND b.parent IS NULL);

-- translated
SELECT id FROM tame WHERE d = timestamptz '2026-02-25 00:00' ORDER BY id;

-- translated
SELECT id FROM tame WHERE d = timestamptz '2026-03-16 00:00' ORDER BY id;

-- translated
SELECT id, sum(id) OVER (PARTITION BY b, b), sum(id) OVER (PARTITION BY b, s) FROM tame ORDER BY id;

-- translated
SELECT id FROM tame WHERE s ~ '(?:)ppl' ORDER BY id;

-- translated
SELECT id FROM tame WHERE s ~ 'ap(?:$)ple' ORDER BY id;

-- translated
SELECT id FROM tame WHERE id * -1 > -2147483648 ORDER BY id;

-- translated
SELECT id, (SELECT 1 FROM tame u WHERE u.parent = t.id HAVING max(i4) IS NULL) FROM tame t ORDER BY id;

-- translated
SELECT id, (SELECT t.id IN (max(g), 33) FROM tame u WHERE u.parent = t.id) FROM tame t ORDER BY id;

-- translated
SELECT id, (SELECT t.g FROM (SELECT sum(g) FROM tame u WHERE u.parent = t.id) q) FROM tame t ORDER BY id;

SELECT count(DISTINCT f) FROM (SELECT first_value(id) OVER (ROWS 1 PRECEDING) AS f FROM tame) s;

SELECT id, count(*) OVER (ORDER BY id ROWS BETWEEN 1 PRECEDING AND 3 PRECEDING) FROM tame ORDER BY id;

SELECT id, ntile(id) OVER (ORDER BY id) FROM tame ORDER BY id;

SELECT id, (WITH c AS (SELECT * FROM tame u WHERE u.g = t.g) SELECT count(*) FROM c WHERE parent IN (SELECT id FROM c)) FROM tame t ORDER BY id;

SELECT id, (WITH c AS (SELECT * FROM tame u WHERE u.g = t.g) SELECT count(*) FROM tame v WHERE EXISTS (SELECT FROM c WHERE c.i2 = v.i2)) FROM tame t ORDER BY id;

SELECT id, (SELECT n.iv FROM tame WHERE id = 1) FROM spans n ORDER BY id;

SELECT t.id, z.* FROM tame t, LATERAL (SELECT DISTINCT x4.a, coalesce(x1.a, 0) b FROM (SELECT x3.i2 a, x2.g b FROM tame x2 JOIN tame x3 ON x2.i2 = x3.g AND x2.i2 = t.i2) x1 LEFT JOIN (SELECT coalesce(x5.g, 2) a, x5.g b FROM tame x5 WHERE x5.g < t.g ORDER BY 1, 2 OFFSET 1) x4 ON x1.b = x4.a WHERE x4.a NOT IN (SELECT x7.a FROM (SELECT x6.i2 a, sum(x6.i2)::int b FROM tame x6 WHERE x6.i2 >= x4.b GROUP BY x6.i2) x7)) z ORDER BY 1, 2, 3;

-- translated
SELECT t.id, u.id, count(*) OVER (PARTITION BY t.id, u.parent), count(*) OVER (PARTITION BY t.id, u.g) FROM tame t JOIN tame u ON u.parent = t.id ORDER BY 2;

-- translated
SELECT id, i4 = parent OR (i4 IS NULL AND (parent IS NULL OR 1 = 0)) FROM tame ORDER BY id;

-- translated
SELECT id FROM tame t WHERE EXISTS (WITH x AS (SELECT * FROM tame u WHERE u.parent = t.id) SELECT FROM x) ORDER BY id;

-- translated
SELECT id, EXISTS (SELECT FROM tame b WHERE b.parent = a.parent AND a.i4 <> b.i4), EXISTS (SELECT * FROM tame b WHERE b.g = a.g AND a.d < b.tz), EXISTS (SELECT 1 FROM tame b WHERE b.g = a.g AND b.p <= a.i4), EXISTS (SELECT FROM tame WHERE tame.parent = a.parent AND tame.u <> a.u), EXISTS (SELECT FROM tame b WHERE b.u > a.u), EXISTS (SELECT FROM tame b WHERE b.g = a.g AND b.s <> a.s) FROM tame a ORDER BY id;

-- translated
SELECT id, EXISTS (SELECT FROM wild b WHERE b.g = a.g AND b.f8 <> a.f8), EXISTS (SELECT FROM wild b WHERE b.g = a.g AND b.f4 > a.f8), EXISTS (SELECT FROM wild b WHERE a.ts >= b.ts AND b.id <> a.id), EXISTS (SELECT FROM empty b WHERE b.id <> a.id) FROM wild a ORDER BY id;

-- translated
SELECT g FROM tame a GROUP BY g HAVING NOT EXISTS (SELECT FROM tame b LEFT JOIN (SELECT * FROM wild) a2 ON a2.id = b.id WHERE a2.g < a.g AND b.i4 > 0) ORDER BY g;

-- translated
SELECT id, EXISTS (SELECT max(b.id) FROM tame b WHERE b.id > a.id), EXISTS (SELECT FROM tame b WHERE b.id > a.id OFFSET 3), EXISTS (SELECT FROM tame a WHERE a.id < a.parent) FROM tame a ORDER BY id;

SELECT id, (SELECT 5 FROM tame u WHERE u.parent = t.id ORDER BY max(g)) FROM tame t ORDER BY id;

-- translated
SELECT id, EXISTS (SELECT FROM wild b WHERE b.g = a.g AND b.v <> a.s), EXISTS (SELECT FROM tame b WHERE b.parent = a.id AND b.s <> a.s) FROM tame a ORDER BY id;

SELECT id, EXISTS (SELECT FROM odd b WHERE b.id = a.id AND b.c <> a.v), EXISTS (SELECT FROM odd b WHERE b.id <= 2 AND b.nn <> a.g) FROM tame a ORDER BY id;

SELECT id, count(*) OVER (ORDER BY id ROWS BETWEEN 9223372036854775807 FOLLOWING AND 9223372036854775807 FOLLOWING) FROM tame WHERE id < 4 ORDER BY id;

-- translated
SELECT id, (SELECT min(id) FROM tame y WHERE y.id > x.id) FROM tame x ORDER BY i4 DESC, id LIMIT 9;

-- translated
SELECT id, sum(id) OVER (), rank() OVER (ORDER BY g), EXISTS (SELECT FROM tame y WHERE y.parent = x.id) FROM tame x ORDER BY s NULLS FIRST, p, id LIMIT 5 OFFSET 3;

-- translated
SELECT id, (SELECT count(*) FROM tame y WHERE y.parent = x.id) AS n FROM tame x ORDER BY n, id LIMIT 5;

-- translated
SELECT g, count(*), (SELECT count(*) FROM wild y WHERE y.g = x.g) FROM tame x GROUP BY g HAVING g > 0 ORDER BY sum(i4) DESC LIMIT 2;

-- translated
SELECT x.id, w.s, (SELECT max(id) FROM tame y WHERE y.g = w.g) FROM tame x LEFT JOIN wild w USING (id) ORDER BY w.f8 DESC, x.id LIMIT 30;

-- translated
SELECT count(*), count(n) FROM (SELECT (SELECT max(id) FROM tame y WHERE y.g = x.g) AS n FROM tame x LIMIT 4 OFFSET 38) s;

-- translated
SELECT id, (SELECT max(id) FROM tame y WHERE y.g = x.g) FROM tame x ORDER BY e, u, d, id LIMIT 0;

-- translated
SELECT i4, (SELECT count(*) FROM tame y WHERE y.i4 < x.i4) FROM tame x ORDER BY i4 DESC LIMIT 9;

-- translated
SELECT i4, (SELECT count(*) FROM tame y WHERE y.i4 < x.i4) FROM tame x ORDER BY i4 LIMIT 38;

-- translated
SELECT i4, (SELECT count(*) FROM tame y WHERE y.i4 < x.i4) FROM tame x ORDER BY i4 NULLS FIRST LIMIT 8;

-- translated
SELECT i4, (SELECT count(*) FROM tame y WHERE y.i4 < x.i4) FROM tame x ORDER BY i4 DESC NULLS LAST LIMIT 1;

-- translated
SELECT id, (SELECT count(*) FROM tame u WHERE u.parent = m.id) FROM (SELECT id, nullif(id, 1) + 1 AS k FROM tame) m ORDER BY k LIMIT 1;

-- translated
SELECT id, k FROM (SELECT id, k, row_number() OVER (ORDER BY k) r FROM (SELECT id, nullif(id, 1) + 1 AS k FROM tame) m) x WHERE r = 1;

-- translated
SELECT (SELECT count(*) FROM tame u WHERE u.parent = t.id AND u.g <> t.i4), count(*) FROM tame t GROUP BY 1 ORDER BY 1;

-- translated
SELECT EXISTS (SELECT FROM tame u WHERE u.parent = t.id AND u.g <> t.i2), count(*) FROM tame t GROUP BY 1 ORDER BY 1;

-- translated
SELECT id, count(*) OVER (PARTITION BY least(g), g), count(*) OVER (PARTITION BY least(g), b) FROM tame ORDER BY id;

-- translated
SELECT id FROM (SELECT id, tz + interval '15 minutes' AS tz FROM wild WHERE id = 8) a WHERE EXISTS (SELECT FROM (SELECT ts FROM wild WHERE id = 8 UNION ALL SELECT ts + interval '30 minutes' FROM wild WHERE id = 8) b WHERE b.ts < a.tz);

-- translated
SELECT count(*) FROM unknowns WHERE b IS TRUE OR b IS NOT TRUE;

-- translated
SELECT count(*) FROM unknowns WHERE n = 1 OR NOT (n IS NOT DISTINCT FROM 2);

WITH RECURSIVE a AS (SELECT id FROM spans UNION ALL (WITH RECURSIVE b AS (SELECT id FROM spans UNION ALL (TABLE a UNION ALL TABLE b)) TABLE b))
SELECT count(*) FROM (SELECT FROM a LIMIT 20) s;

-- translated
SELECT a.id, b.id FROM tame a LEFT JOIN wild b ON b.g = a.g WHERE (a.g = 1 AND b.i4 IS NULL AND a.id > 3) OR (a.s = 'apple' AND b.id < 9 AND a.id <> b.id) OR (a.i4 IS NULL AND b.id IS NULL) ORDER BY 1, 2;

-- translated
SELECT a.id, b.id FROM tame a, tame b WHERE b.parent = a.id AND ((a.g = 1 AND b.g <> 1) OR a.id = b.g OR (a.g IS DISTINCT FROM 2 AND b.id > 20)) ORDER BY 1, 2;

-- translated
SELECT a.id FROM tame a WHERE a.g <> 1 AND a.id IN (SELECT b.parent FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id FROM tame a WHERE a.id > 2 AND a.parent IN (SELECT b.g FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id, d.id FROM tame a, tame d WHERE d.g = a.g AND d.id < 9 AND a.id IN (SELECT b.parent FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1, 2;

-- translated
SELECT a.id FROM tame a WHERE a.g <> 1 AND a.id NOT IN (SELECT b.id FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id FROM tame a WHERE a.g <> 1 AND a.id < ANY (SELECT b.parent FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id FROM tame a WHERE a.g = 1 OR a.id IN (SELECT b.parent FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id FROM tame a WHERE a.id > 5 AND a.id IN (SELECT b.id FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g) ORDER BY b.id LIMIT 4) ORDER BY 1;

-- translated
SELECT a.id FROM tame a WHERE a.id > 9 AND a.id IN (SELECT DISTINCT ON (b.g) b.id FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g) ORDER BY b.g, b.id) ORDER BY 1;

-- translated
SELECT a.id FROM tame a WHERE a.id > 2 AND a.id IN (SELECT b.parent FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g) AND b.g <> a.g) ORDER BY 1;

-- translated
SELECT a.id, d.id FROM tame a LEFT JOIN tame d ON d.parent = a.id
WHERE d.g IS NULL AND a.id > 1 AND a.id IN (SELECT b.id FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1, 2;

-- translated
SELECT a.id, d.id FROM tame a LEFT JOIN tame d ON d.parent = a.id WHERE d.id > 3 AND d.id IN (SELECT b.id FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1, 2;

-- translated
SELECT id FROM tame a JOIN tame d USING (id) WHERE d.g <> 1 AND id > 3 AND id IN (SELECT b.id FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id FROM tame a TABLESAMPLE BERNOULLI (100) WHERE a.g <> 1 AND a.id IN (SELECT b.parent FROM tame b
  WHERE b.id >= (SELECT min(c.id) + 1 FROM tame c WHERE c.g = b.g)) ORDER BY 1;

-- translated
SELECT a.id, b.id FROM tame a JOIN tame b ON b.parent = a.id
WHERE (a.g = 1 AND b.id < 20 AND b.i4 IS NOT NULL) OR (a.g IN (2, 3) AND b.id > 10 AND b.i4 IS NOT NULL) ORDER BY 1, 2;

-- translated
SELECT sum(p / g), avg(p / g), min(p / g), max(p / g), count(p / g) FROM tame WHERE g <> 0;

-- translated
SELECT b, sum(p / g) FILTER (WHERE g <> 0), avg(CASE WHEN g <> 0 THEN p / g END) FROM tame GROUP BY b ORDER BY b;

-- translated
SELECT id, sum(p / g) OVER (ORDER BY id) FROM tame WHERE g <> 0 ORDER BY id;
