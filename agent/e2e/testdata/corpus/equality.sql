SELECT id FROM spelled WHERE mac = '08-00-2B-0A-02-03' OR mac IN ('0800.2b0a.0204', '08002b:0a0205') ORDER BY id;

SELECT id, mac <> '08002b0a0203', mac8 = '08:00:2b:02:03:04', card = '08-00-2b-0a-02-03', card2 = '08-00-2b-0a-02-03', mac::text = '08:00:2B:0A:02:03' FROM spelled ORDER BY id;

SELECT id, ip = '10.0.0.1/32', ip <> '10.0.0.1/24', ip = '0:0::1', ip IN ('::FFFF:10.0.0.1', '10.0.0.0/24'), net = '10/8', net = '10.0.0.1', ip = '10.0.0.1/32'::inet, '10.0.0.1/32'::inet, '10.0.0.1'::cidr FROM spelled ORDER BY id;

SELECT id, ip = net, ip = '10.0.0.1'::cidr, ip::text = '10.0.0.1/32', ip = ANY ('{10.0.0.1/32}') FROM spelled ORDER BY id;

SELECT id, tags = '{"a","b c"}', tags = '[1:2]={a, b c }', tags = '{ }', tags = '{null}', tags = '{"null"}', nums = '{1, 2}', nums = '{{1,2}}', nums = '{01,+2}', moods = '{ok, sad}', uuids = '{A0EEBC999C0B4EF8BB6D6BB9BD380A11}' FROM spelled ORDER BY id;

SELECT id, tags = ARRAY['a', 'b c'], nums = ARRAY[1, 2], nums < '{2}', moods = '{ok,sad}'::mood[], moods = ARRAY['ok', 'sad']::mood[] FROM spelled ORDER BY id;

SELECT id, floats = '{0,15e-1}', floats = '{nan}', numerics = '{1,2}', numerics IN ('{nan}', '{1}'), chars = '{ab}', blobs = '{"\\001"}', dates = '{2026-1-1,infinity}', moments = '{2026-01-01 01:00+01}' FROM spelled ORDER BY id;

SELECT id, cash = '$1.5', cash = '1.5', cash IN ('(1.5)', '2.50'), cash IS DISTINCT FROM '1.50' FROM spelled ORDER BY id;

SELECT id, ints = '(0,4]', ints = '[,]', ints = 'EMPTY', ints <> '[5,5]', many = '{[5,6],[1,2]}', many = '{}' FROM spelled ORDER BY id;

SELECT id, days = '[2026-1-1,2026-1-4]', during = '[2026-01-01 01:00+01,2026-01-02 00:00+00)', sizes = '[1,2)', spread = '[0,1.50)', manysizes = '{[1,2)}' FROM spelled ORDER BY id;

SELECT id, words = 'dog cat', words = $$'dog':1 'cat':2a$$, asked = 'cat&dog', attrs = '"b"=>"2", "a"=>"1"', path = 'a.b.c', bits = '101', vbits = 'xA', x = '07', l = '00/010', tt = '12:00:00+01:00', ch = 'ABC', rc = '1259', rc = 'pg_class'::regclass FROM spelled ORDER BY id;

SELECT id, js = '{"b": [1,2], "a": 1}', js = '1.00', js -> 'b' = '[1, 2]', js ->> 'a' = '1.0', pr = ROW(1, NULL)::pair, pr = ROW(1, 'a')::pair FROM spelled WHERE js <> '1' ORDER BY id;

SELECT id, u = '{A0EEBC999C0B4EF8BB6D6BB9BD380A11}', nu = ' 1e0 ', nu IN ('1.000', 'nan'), nu2 = '1.500', f8 = '0', f8 = 'nan', c5 = 'ab  ', c5 = 'ab '::text, iv = '1 day', bx = '(9,9),(8,8)' FROM spelled ORDER BY id;

SELECT id FROM spelled WHERE ct = 'BOB' AND mail <> 'X' ORDER BY id;

SELECT id, ct = 'BOB', ct IN ('BÖB', 'X'), ct = 'BOB'::text, ct::text = 'bob', ct = t, mail = 'bob', ct IS DISTINCT FROM 'Bob', CASE ct WHEN 'BOB' THEN 1 END, nullif(ct, 'BOB'), coalesce(ct, 'none') FROM spelled ORDER BY id;

SELECT id, ct LIKE 'B%', ct < 'c', lower(ct) = 'bob', cts = '{a,b}', replace(ct, 'B', 'x'), ct = ANY ('{BOB}'), ct BETWEEN 'A' AND 'BOB' FROM spelled ORDER BY id;

SELECT id FROM spelled WHERE nc = 'BOB' ORDER BY id;

SELECT id, nc <> 'BOB', nc IN ('BÖB', 'X'), nick = 'boB', ncs = '{a,b}', nc IS NOT DISTINCT FROM 'bOB', CASE nc WHEN 'BOB' THEN 1 END, nullif(nc, 'BOB'), nc || '' = 'BOB', coalesce(nc, 'x') = 'X', nc = ANY (ARRAY['BOB']), nc BETWEEN 'A' AND 'BOB' FROM spelled ORDER BY id;

SELECT id, nc COLLATE "C" = 'bob', t = 'BOB' COLLATE nocase, t COLLATE nocase IN ('BOB', 'x'), t = lower('BOB' COLLATE nocase), md5(nc), length(nc), nc FROM spelled ORDER BY id;

SELECT id FROM spelled WHERE nc = n ORDER BY id;

-- error
SELECT id FROM spelled WHERE iso = nc || 'x';

-- error until-17 icu
SELECT id FROM spelled WHERE nc LIKE 'B%';

SELECT id, c5 = 'ab '::varchar, 'ab '::varchar <> c5, c5 = 'ab '::text, c5 < 'b '::varchar, c5 IN ('ab '::varchar, 'x') FROM spelled ORDER BY id;

SELECT a.id, b.id FROM spelled a JOIN (SELECT id, (rtrim(c5) || ' ')::varchar(9) AS v FROM spelled) b ON a.c5 = b.v ORDER BY 1, 2;

SELECT id, n = 'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa', n = 'bob'::text FROM spelled ORDER BY id;

SELECT a.id, b.id FROM spelled a JOIN spelled b ON a.ct = b.ct AND a.id < b.id ORDER BY 1, 2;

SELECT a.id, b.id FROM spelled a JOIN spelled b USING (nc) WHERE a.id < b.id ORDER BY 1, 2;

SELECT a.id, b.id FROM spelled a LEFT JOIN spelled b ON a.mac = b.mac AND a.ip = b.ip AND a.tags = b.tags AND a.id < b.id ORDER BY 1, 2;

SELECT x.a, y.b FROM (SELECT nc, nu, id AS a FROM spelled) x NATURAL JOIN (SELECT nc, nu, id AS b FROM spelled) y ORDER BY 1, 2;

SELECT a.id, b.id FROM spelled a JOIN spelled b ON a.sizes = b.sizes AND a.js = b.js AND a.numerics = b.numerics AND a.id < b.id ORDER BY 1, 2;

SELECT mac, ip, count(*), min(id) FROM spelled GROUP BY mac, ip ORDER BY 4;

SELECT count(*), min(id) FROM spelled GROUP BY nc ORDER BY 2;

SELECT count(*), min(id) FROM spelled GROUP BY ct ORDER BY 2;

SELECT count(DISTINCT mac), count(DISTINCT tags), count(DISTINCT ints) FROM spelled;

SELECT count(DISTINCT ct), count(DISTINCT nc), count(DISTINCT nu), count(DISTINCT sizes), count(DISTINCT js), count(DISTINCT iv), count(DISTINCT floats), count(DISTINCT t COLLATE nocase) FROM spelled;

SELECT count(*) FROM (SELECT DISTINCT nc FROM spelled UNION ALL SELECT DISTINCT t COLLATE nocase FROM spelled) x;

SELECT count(*) FROM (SELECT nc FROM spelled UNION SELECT upper(t) FROM spelled) x;

SELECT count(*) FROM (SELECT ct FROM spelled INTERSECT SELECT upper(t)::citext FROM spelled) x;

SELECT mac FROM spelled UNION SELECT '08-00-2B-0A-02-03' ORDER BY 1;

SELECT ip FROM spelled EXCEPT SELECT '10.0.0.1/32' ORDER BY 1;

SELECT id, count(*) OVER (PARTITION BY mac), count(*) OVER (PARTITION BY ip), lag(mac, 1, '08002b000001') OVER (ORDER BY id) FROM spelled ORDER BY id;

SELECT id, count(*) OVER (PARTITION BY nc), count(*) OVER (PARTITION BY ct), count(*) OVER (PARTITION BY nu) FROM spelled ORDER BY id;

SELECT id FROM spelled s WHERE nc IN (SELECT upper(t) FROM spelled WHERE id < 3) AND EXISTS (SELECT FROM spelled x WHERE x.ct = s.ct AND x.id <> s.id) ORDER BY id;

SELECT id FROM spelled WHERE mac IN (SELECT mac FROM spelled WHERE id = 1) AND (ct, mac) IN (('BOB', '08002b0a0203'), ('bOB', '08002b0a0204')) ORDER BY id;

WITH RECURSIVE r AS (SELECT nc FROM spelled WHERE id = 1 UNION SELECT s.nc FROM spelled s JOIN r USING (nc)) SELECT count(*) FROM r;

-- error
SELECT id FROM spelled WHERE mac = 'nonsense';

-- translated
SELECT count(*) FROM tame WHERE s = NULL;

SET transform_null_equals = on;

-- translated
SELECT count(*) FROM tame WHERE s = NULL OR NULL = i4;

SELECT id, i4 = NULL, CASE WHEN s = NULL THEN 'none' ELSE s END, i4 <> NULL, age(d) = NULL, CASE i4 WHEN NULL THEN 1 END FROM tame ORDER BY id;

RESET transform_null_equals;

SELECT count(*) FROM tame WHERE s = NULL;

-- translated
SELECT id FROM tame WHERE i4 = ANY ('{1,24, 13}') OR v = ANY ('{a,"b c",v1}') OR id <> ALL ('{}') AND id < 3 ORDER BY id;

SELECT id FROM tame WHERE e = ANY ('{ok}') AND d = ANY ('{2026-01-02,NULL}') ORDER BY id;

-- error
SELECT id FROM tame WHERE i4 = ANY ('{x}');

-- translated
SELECT id, e FROM tame WHERE e > 'sad' OR e BETWEEN 'sad' AND 'ok' ORDER BY e DESC NULLS LAST, id;

-- translated
SELECT g, max(e), min(e) FROM tame GROUP BY g ORDER BY g;

SELECT DISTINCT e FROM tame ORDER BY e;

-- translated
SELECT id FROM tame WHERE (g, b) IN ((1, true), (2, NULL), (i2, false)) OR (g, i4) NOT IN ((1, 2), (3, NULL)) ORDER BY id;

-- translated
SELECT id, v ~ '^-?\d', s ~ '\D\d+$' FROM tame ORDER BY id;

-- translated
SELECT id, (jb ->> 'k')::numeric + 1, (jb ->> 'k')::float8, (jb ->> 't')::bool FROM odd ORDER BY id;

SELECT id, v::numeric, v::float8, v::real FROM wild WHERE v ~ '^\d+$';

-- Texts that are numbers or booleans in other spellings, and some that are none.
SELECT (CASE id % 4 WHEN 0 THEN ' 12.50 ' WHEN 1 THEN '+7' WHEN 2 THEN '.5' ELSE '007.' END)::numeric FROM tame ORDER BY id;

SELECT (CASE id % 4 WHEN 0 THEN ' 12.50 ' WHEN 1 THEN '+7' WHEN 2 THEN '.5e1' ELSE '5.' END)::float8 FROM tame ORDER BY id;

SELECT (CASE id % 4 WHEN 0 THEN ' TRUE' WHEN 1 THEN 'of' WHEN 2 THEN 'y' ELSE '0' END)::bool FROM tame ORDER BY id;

-- error
SELECT (CASE WHEN id > 0 THEN 'v12' END)::numeric FROM tame;

-- error
SELECT (CASE WHEN id > 0 THEN ' o' END)::bool FROM tame;

-- translated
SELECT id, extract(day FROM iv), extract(year FROM iv), extract(month FROM iv), extract(hour FROM iv), extract(minute FROM iv), extract(second FROM iv), date_part('day', iv) FROM wild ORDER BY id;
