CREATE TABLE orders (id integer PRIMARY KEY, total integer);
INSERT INTO orders SELECT n, n FROM generate_series(1, 1000) n;
CREATE VIEW open_orders AS SELECT id, total FROM orders;
ANALYZE orders;
