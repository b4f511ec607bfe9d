-- translated
SELECT id, round(p, 1), upper(s), lower(v) FROM tame ORDER BY id;

SELECT id, round(p, 1), age(d, '2020-01-01') FROM tame ORDER BY id;

SELECT round(2.345, 2), upper('a'::text);

SELECT id, concat(s, v), concat(s, 'x'), concat(v, s, 'y') FROM tame ORDER BY id;

SELECT id, upper(v) FROM tame WHERE upper(v) LIKE 'U:%' AND id > 3 ORDER BY id;

SELECT id, date_trunc('month', d), date_trunc('month', d) + 5 FROM tame ORDER BY id;

SELECT id, substr(s, 2) FROM tame ORDER BY id;

SELECT a.id, b.id FROM tame a JOIN tame b ON a.v = upper(b.v)::varchar;

SELECT count(*) FROM tame WHERE v = lower(v)::varchar;

SELECT count(*) FROM tame WHERE v IN (upper(s)::varchar, lower(s)::varchar);

SELECT id, round(f8, 2) FROM tame ORDER BY id;

-- refused
SELECT count(*) FROM tame WHERE id < length('abc'::varchar);
