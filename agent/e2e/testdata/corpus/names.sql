SELECT * FROM cased ORDER BY id;

SELECT "A", a, "ID", id, "Aa", "aA" FROM cased WHERE a = 'x2';

SELECT sum("A"), max(a), sum("ID"), sum(id), min("Aa"), min("aA") FROM cased;

SELECT c."A", d.a FROM cased c JOIN cased d ON c."A" = d."A" ORDER BY 1;

SELECT array_agg("A" ORDER BY a), array_agg(a ORDER BY "A"), array_agg("ID") FROM cased;

SELECT * FROM "Cased";

SELECT x."A" FROM (SELECT "A", a AS "a" FROM cased) x ORDER BY x.a DESC;

SELECT "A" AS x, a AS "X" FROM cased ORDER BY "X";

WITH q AS (SELECT 1 AS n, 2 AS "N") SELECT n, "N", id FROM q, cased WHERE id = n;

WITH r AS (SELECT id FROM cased), "R" AS (SELECT v FROM "Cased") SELECT * FROM r, "R" ORDER BY 1;

SELECT t.id, "T".id FROM cased t, "Cased" "T" ORDER BY 1;

SELECT "from", rowid, lo, "ünïcode 😀", "say ""hi""" FROM cased WHERE rowid = -2;

SELECT cased FROM cased ORDER BY id;

SELECT (cased).a, (cased)."A" FROM cased ORDER BY (cased)."ID";

SELECT to_jsonb(cased), row_to_json(cased) FROM cased ORDER BY id;

SELECT c.to_json, c.concat FROM cased c ORDER BY id;

SELECT id FROM cased WHERE cased.to_jsonb ->> 'a' > 'x' ORDER BY id;

SELECT c.count FROM cased c LIMIT 1;

SELECT id, (SELECT c.row_to_json::text FROM cased d WHERE d.id = c.id) FROM cased c ORDER BY id;

SELECT "A", count(*) FROM cased GROUP BY "A" HAVING max(a) > 'x1' ORDER BY "A";

-- error
SELECT "iD" FROM cased;

SELECT "Ü", "ü", "ı", "İ" FROM cased WHERE "ü" <> 'u1' ORDER BY "Ü";

SELECT x."Ü", x."ü" FROM (SELECT "ü", "Ü" FROM cased) x ORDER BY 1;

-- translated
SELECT id, CASE WHEN b THEN 0 ELSE p END FROM tame ORDER BY p DESC, id;

-- translated
SELECT id, CASE WHEN b THEN 0 ELSE p END::int8 FROM tame ORDER BY p DESC, id;

-- translated
SELECT id, (CASE WHEN b THEN g END)::int8 FROM tame ORDER BY int8, id;

-- translated
SELECT x."case", x.nullif FROM (SELECT id, CASE WHEN g > 2 THEN id END, nullif(g, 1) FROM tame) x ORDER BY "case", nullif;

-- translated
SELECT -id, (SELECT g), (SELECT max(w.p) AS i4 FROM wild w WHERE w.g = tame.g), (VALUES (g)) FROM tame ORDER BY g, i4, column1, 1;

-- translated
SELECT nullif(g, 2), count(*) FROM tame GROUP BY nullif ORDER BY nullif;

-- translated
SELECT * FROM empty FULL JOIN codes ON false, tame a JOIN (SELECT id, s FROM wild) b USING (id);

-- translated
SELECT * FROM "Cased" JOIN (codes JOIN (SELECT v AS c, id AS n FROM "Cased") x USING (c)) ON true;

-- translated
SELECT * FROM (SELECT id, s FROM tame) a LEFT JOIN ((SELECT id, g FROM tame) b JOIN (SELECT g, v FROM wild) c USING (g)) ON a.id = b.id;

-- translated
SELECT * FROM codes, (SELECT id, g FROM tame) a NATURAL JOIN (SELECT g, id, v FROM wild) b;

-- translated
SELECT * FROM (SELECT i4 FROM tame WHERE id < 3) x, (SELECT id, g FROM tame) a JOIN (SELECT id, parent FROM wild) b USING (id);

-- translated
SELECT * FROM (SELECT id, g FROM tame) a JOIN ((SELECT i4, id AS n FROM tame) b JOIN (SELECT id AS n, parent FROM wild) c USING (n)) ON id = n;

-- translated
SELECT count(*) FROM tame, wild JOIN (SELECT g AS n FROM tame) x ON id = n;

-- translated
SELECT count(*) FROM tame, wild JOIN (SELECT g AS n FROM tame) x ON id = n AND s > '' WHERE tame.g = 1;

SELECT id, id / 4 FROM (SELECT id FROM tame) a JOIN (SELECT id::numeric(12,2) FROM wild) b USING (id) WHERE id / 4 > 0.5 ORDER BY id;

-- translated
SELECT id, id * 1000000000 FROM (SELECT id FROM tame) a JOIN (SELECT id::int8 FROM wild) b USING (id) ORDER BY id;

-- translated
SELECT id, id / 4 FROM (SELECT id FROM tame) a LEFT JOIN (SELECT id::numeric(12,2) FROM wild) b USING (id) ORDER BY id;

SELECT (id).max, (c).count FROM cased c LIMIT 1;

SELECT s.count FROM (SELECT id FROM cased) s LIMIT 1;

SELECT (SELECT count FROM tallies WHERE id IN (SELECT id FROM cased) ORDER BY id LIMIT 1), c.count FROM cased c LIMIT 1;

SELECT (SELECT count FROM tallies WHERE id = 1), s.count FROM (SELECT id FROM cased) s LIMIT 1;

SELECT s.count, s.nextval, s.to_json FROM (SELECT * FROM tallies) s ORDER BY id LIMIT 1;

SELECT (SELECT s.count FROM (SELECT id FROM spans) s) FROM tallies s ORDER BY id;

SELECT to_jsonb(p), row_to_json(p.*), k FROM tallies p (k, v);

SELECT * FROM public.walk JOIN public.walked USING (node);

SELECT * FROM dated_walk;

SELECT halved(id), halves(id) FROM tallies;

-- refused
SELECT first_code() FROM tallies;

-- refused
SELECT code_label();

SELECT * FROM tallies_from(1, 7);

SELECT * FROM public.tallies_from('1', 0) WITH ORDINALITY t (a, b) ORDER BY ordinality;

WITH tallies AS (SELECT 5 AS id) SELECT * FROM tallies, tally_labels(id - 4) l ORDER BY l.id;

SELECT low, tally FROM (VALUES (1), (2), (3), (NULL)) v (low), tally(low) ORDER BY low;

SELECT t.id, f.count FROM tallies t LEFT JOIN tallies_from(t.id + 1, 0) f ON true ORDER BY 1;

SELECT * FROM tally_pairs() AS (id int, count text) ORDER BY count;

SELECT * FROM tallied;

-- refused
SELECT * FROM (SELECT 1 AS t) s, tally_json();

-- refused
SELECT to_json(t) FROM tallies_from(1, 0) t (a, b);

-- refused
SELECT * FROM tally_codes();

-- refused
SELECT * FROM tally_forever(1);

SELECT * FROM tally_sum();

-- refused
SELECT * FROM tallies c, tallies m, tally_after(m);

-- refused
SELECT * FROM tally_today();

-- refused
SELECT * FROM tally_names('a' COLLATE "C") ORDER BY 1;
