UPDATE orders SET total = v.total FROM (VALUES (1, 2.5), (2, 3.5)) v (id, total) WHERE orders.id = v.id;
INSERT INTO orders (customer_id, total) SELECT p0::bigint, p1::numeric
  FROM (VALUES (1, 2, 0), (2, 3, 1)) v (p0, p1, n) ORDER BY n;
UPDATE orders SET total = CASE WHEN id = 1 THEN 2 WHEN id = 2 THEN 3 END WHERE id IN (1, 2);
SELECT id FROM customers WHERE CASE WHEN country = 'DE' THEN true ELSE false END;
SELECT date_trunc('hour', created_at AT TIME ZONE 'UTC'), count(*) FROM customers
  GROUP BY date_trunc('hour', created_at AT TIME ZONE 'UTC');
SELECT DISTINCT date_trunc('month', created_at) FROM customers ORDER BY date_trunc('month', created_at);
SELECT id FROM customers WHERE name LIKE 'C%' ESCAPE '!';
SELECT id FROM customers WHERE born + 30 > current_date;
SELECT id FROM customers WHERE id = 3 AND date_trunc('hour', created_at AT TIME ZONE 'Z') = '2020-01-01';
WITH v (sku, n) AS (VALUES ('a', 1), ('b', 2)) UPDATE products p SET stock = stock + v.n FROM v WHERE p.sku = v.sku;
DELETE FROM items USING (VALUES (1, 1), (2, 2)) v (o, l) WHERE order_id = o AND line = l;
SELECT * FROM items WHERE (order_id, line) IN (VALUES (1, 1), (2, 2));
SELECT c.name FROM customers c JOIN (VALUES (1), (2)) v ON v.column1 = c.id;
SELECT born - 7, born + 1, born + 2 FROM customers WHERE born - 3 < current_date AND id = 1;
SELECT stock / 10, count(*) FROM products GROUP BY stock / 10 HAVING stock / 10 > 1;
SELECT coalesce(country, 'XX'), count(*) FROM customers GROUP BY coalesce(country, 'XX') ORDER BY coalesce(country, 'XX');
SELECT DISTINCT ON (left(name, 3)) id FROM customers ORDER BY left(name, 3), id;
SELECT to_char(born, 'YYYY'), count(*) FROM customers GROUP BY 1 ORDER BY to_char(born, 'YYYY');
SELECT CASE WHEN price > 5 THEN 'a' ELSE 'b' END, count(*) FROM products
  GROUP BY CASE WHEN price > 5 THEN 'a' ELSE 'b' END;
SELECT bool_or(CASE WHEN stock > 0 THEN true ELSE false END) FROM products;
SELECT sum(price * CASE WHEN stock > 5 THEN 1 ELSE -1 END) FROM products;
SELECT sum(n) FROM (SELECT 1 AS n FROM products UNION ALL SELECT 2 FROM sessions) s;
SELECT 0 UNION ALL SELECT 1 UNION ALL SELECT stock FROM products;
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY price) FROM products;
SELECT lag(price, 1, 0.0) OVER (ORDER BY sku), ntile(4) OVER (ORDER BY sku) FROM products;
SELECT id FROM customers WHERE id = ANY (ARRAY[1, 2, 3]) AND settings ->> 'a' = 'b';
SELECT name FROM customers JOIN unnest(ARRAY[1, 2]) u (id) USING (id);
SELECT regexp_replace(name, 'a', 'b', 'g'), encode(name::bytea, 'base64') FROM customers WHERE id = 1;
SELECT id FROM products WHERE stock > greatest(1, 2) AND price < coalesce(NULL, 30);
SELECT sku FROM products WHERE stock & (1 << 3) <> 0;
WITH p AS (SELECT 5 AS n, true AS enabled) SELECT sku FROM products, p WHERE enabled AND stock > n;
UPDATE customers SET settings = jsonb_set(settings, '{a}', to_jsonb(1), true) WHERE id = 1;
SELECT id FROM customers WHERE created_at - '1 day'::interval * 2 < now() AND NULL IS NULL;
SELECT extract(year FROM born), count(*) FROM customers GROUP BY extract(year FROM born);
UPDATE products SET stock = (CASE WHEN sku = 'a' THEN 1 WHEN sku = 'b' THEN 2 ELSE NULL END)::integer
  WHERE sku IN ('a', 'b');
SELECT id FROM customers WHERE name ILIKE '%' || 'us' || '%' ESCAPE '/' OR name SIMILAR TO 'a%' ESCAPE '#';
INSERT INTO sessions (key, data, expires) SELECT k, d, now() FROM (VALUES ('a', 'b')) v (k, d) ON CONFLICT (key) DO NOTHING;
