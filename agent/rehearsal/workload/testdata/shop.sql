CREATE TYPE state AS ENUM ('new', 'paid', 'sent', 'returned');
CREATE TABLE customers (id bigserial PRIMARY KEY, email text NOT NULL UNIQUE CHECK (email LIKE '%@%'), name varchar(40) NOT NULL,
  country char(2), settings jsonb DEFAULT '{}', created_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE products (id uuid PRIMARY KEY, sku varchar(20) NOT NULL UNIQUE, price numeric(10,2) NOT NULL CHECK (price > 0), stock int NOT NULL);
CREATE TABLE orders (id bigserial PRIMARY KEY, customer_id bigint NOT NULL REFERENCES customers, state state NOT NULL DEFAULT 'new',
  total numeric(12,2) NOT NULL CHECK (total >= 0), created_at timestamptz NOT NULL DEFAULT now(), sent_at timestamptz CHECK (sent_at >= created_at));
CREATE TABLE items (order_id bigint REFERENCES orders ON DELETE CASCADE, line int, product_id uuid NOT NULL REFERENCES products,
  quantity int NOT NULL CHECK (quantity > 0), PRIMARY KEY (order_id, line));
CREATE TABLE sessions (key varchar(40) PRIMARY KEY, data text, expires timestamptz NOT NULL);
-- Rows end 30 days after now, as those of a projected instance do. Few customers have most orders.
INSERT INTO customers (email, name, country, created_at)
  SELECT 'c' || i || '@example.org', 'Customer ' || i, CASE WHEN i % 3 = 0 THEN 'DE' ELSE 'FR' END, now() + interval '30 days' - (1000 - i) * interval '1 hour'
    FROM generate_series(1, 1000) i;
INSERT INTO products SELECT md5(i::text)::uuid, 'SKU-' || i, 1 + i % 50, 1000 FROM generate_series(1, 200) i;
INSERT INTO orders (customer_id, state, total, created_at, sent_at)
  SELECT 1 + (1000 * power(i / 5000.0, 4))::int % 1000, (ARRAY['new','paid','sent','returned'])[1 + i % 4]::state, i % 300, at, at + interval '1 day'
    FROM generate_series(1, 5000) i, LATERAL (SELECT now() + interval '30 days' - (5000 - i) * interval '10 minutes' AS at) t;
INSERT INTO items SELECT o.id, l, md5((1 + (o.id * l) % 200)::text)::uuid, 1 + l FROM orders o, generate_series(1, 3) l;
INSERT INTO sessions SELECT md5(i::text), 'data', now() + i * interval '1 hour' FROM generate_series(1, 500) i;
CREATE INDEX ON orders (customer_id);
CREATE INDEX ON orders (created_at);
ANALYZE;
