-- A shop. A few customers buy much, most buy little, some nothing. {first} customers came in the first 90 days, the
-- others of {all} in the next 90; orders follow within 10 days if they are not later than {days} days.
CREATE TABLE customers (id bigint PRIMARY KEY, email text NOT NULL UNIQUE, country text NOT NULL, birthday date, created_at timestamptz NOT NULL);
CREATE TABLE products (id int PRIMARY KEY, name text NOT NULL, category text NOT NULL, price numeric(10,2) NOT NULL);
CREATE TABLE orders (id bigint NOT NULL, customer_id bigint NOT NULL, status text NOT NULL, total numeric(10,2) NOT NULL, note text, created_at timestamptz NOT NULL);
CREATE TABLE items (id bigint NOT NULL, order_id bigint NOT NULL, product_id int NOT NULL, quantity int NOT NULL);
INSERT INTO customers SELECT i, 'customer' || i || '@example.com', (ARRAY['de', 'de', 'de', 'fr', 'fr', 'it', 'es', 'pl', 'at', 'ch'])[1 + (u(i, 1) * 10)::int % 10],
  date '1950-01-01' + (u(i, 2) * 20000)::int, arrival(i, {first}, {all}) FROM generate_series(1, {all}) i;
INSERT INTO products SELECT i, 'product ' || i, 'category ' || i % 20, 1 + (u(i, 3) * 10000)::int / 100.0 FROM generate_series(1, 500) i;
INSERT INTO orders SELECT row_number() OVER (ORDER BY at, c, k), c, CASE WHEN u(c * 1000 + k, 4) < 0.9 THEN 'done' WHEN u(c * 1000 + k, 4) < 0.98 THEN 'sent' ELSE 'new' END,
  (u(c * 1000 + k, 5) * 50000)::int / 100.0, CASE WHEN u(c * 1000 + k, 6) < 0.1 THEN md5(k::text) END, at
  FROM (SELECT c.id AS c, k, c.created_at + u(c.id * 1000 + k, 7) * interval '10 days' AS at
          FROM customers c, generate_series(1, (0.5 / (u(c.id, 8) + 0.005) * 2.3)::int) k) o
 WHERE at < timestamptz '2026-01-01 00:00Z' + {days} * interval '1 day';
INSERT INTO items SELECT row_number() OVER (ORDER BY o.id, k), o.id, 1 + (power(u(o.id * 10 + k, 9), 3) * 499)::int, 1 + (u(o.id * 10 + k, 10) * 4)::int
  FROM orders o, generate_series(1, 1 + (u(o.id, 11) * 3)::int) k;
ALTER TABLE orders ADD PRIMARY KEY (id), ADD FOREIGN KEY (customer_id) REFERENCES customers;
ALTER TABLE items ADD PRIMARY KEY (id), ADD FOREIGN KEY (order_id) REFERENCES orders, ADD FOREIGN KEY (product_id) REFERENCES products;
CREATE INDEX ON customers (created_at);
CREATE INDEX ON customers (country);
CREATE INDEX ON orders (customer_id);
CREATE INDEX ON orders (created_at);
CREATE INDEX ON orders (status);
CREATE INDEX ON items (order_id);
CREATE INDEX ON items (product_id);
