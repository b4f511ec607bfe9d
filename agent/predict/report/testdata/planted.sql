-- A database with one or more problems of each kind, and objects that only look like problems.
CREATE TABLE customers (id serial PRIMARY KEY, name text);
INSERT INTO customers (name) SELECT 'customer ' || i FROM generate_series(1, 100) i;

-- A large table whose key runs out in about 100 days, with everything that can depend on a key.
CREATE TABLE orders (
  id serial PRIMARY KEY CHECK (id > 0), customer_id int REFERENCES customers, replaces int REFERENCES orders DEFERRABLE,
  created_at timestamptz NOT NULL DEFAULT now(), touched int NOT NULL DEFAULT 0, note text);
ALTER TABLE orders ALTER note SET STORAGE PLAIN;
INSERT INTO orders SELECT 1647483647 + i * 20000, 1 + i % 100, NULL, now() - (20000 - i) * interval '1728 seconds', 0,
  repeat('x', 420) FROM generate_series(1, 20000) i;
SELECT setval('orders_id_seq', max(id)) FROM orders;
UPDATE orders SET replaces = id - 20000 WHERE id = 2047483647;
CREATE INDEX orders_open ON orders (customer_id, id DESC) INCLUDE (replaces) WHERE id > 5 AND touched >= 0;
CREATE STATISTICS orders_statistics ON id, customer_id FROM orders;
COMMENT ON COLUMN orders.id IS 'the order''s number';
GRANT UPDATE (replaces) ON orders TO reader;
CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.touched := OLD.touched + 1; RETURN NEW; END';
CREATE TRIGGER touch BEFORE UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION touch();
CREATE TRIGGER touch_key BEFORE UPDATE OF id ON orders FOR EACH ROW EXECUTE FUNCTION touch();
CREATE POLICY positive ON orders FOR SELECT TO reader USING (id > 0);
CREATE VIEW order_notes WITH (security_barrier) AS SELECT id, note FROM orders GROUP BY id;
CREATE VIEW order_count AS SELECT count(id) FROM order_notes;
GRANT SELECT ON order_notes TO reader;
CREATE MATERIALIZED VIEW last_order AS SELECT max(id) FROM orders;
CREATE UNIQUE INDEX ON last_order (max);
CREATE TABLE invoices (order_id int PRIMARY KEY REFERENCES orders ON DELETE CASCADE);
CREATE TABLE reminders (invoice int REFERENCES invoices);
CREATE TABLE comments (order_id int); -- a reference without a foreign key
INSERT INTO invoices SELECT id FROM orders LIMIT 100;
CREATE TABLE shipments (order_id int NOT NULL REFERENCES orders, part int, label text, PRIMARY KEY (order_id, part))
  PARTITION BY LIST (part);
CREATE TABLE shipments_1 PARTITION OF shipments FOR VALUES IN (1);
CREATE TABLE shipments_2 PARTITION OF shipments FOR VALUES IN (2);
CREATE INDEX ON shipments (part, order_id);
INSERT INTO shipments SELECT id, 1 + id / 20000 % 2, note FROM orders;

-- A large table with an identity column, and names that must stay text.
CREATE SCHEMA "odd $$ schema";
CREATE TABLE "odd $$ schema"."<b>a.b
DROP TABLE customers; --" ("select" int GENERATED ALWAYS AS IDENTITY (START 2000000000) PRIMARY KEY, filler text);
INSERT INTO "odd $$ schema"."<b>a.b
DROP TABLE customers; --" (filler) SELECT repeat('x', 900) FROM generate_series(1, 10000);

-- Other keys that run out.
CREATE TABLE tags (id smallserial PRIMARY KEY);
SELECT setval('tags_id_seq', 30000);
CREATE TABLE half_done (id serial PRIMARY KEY);
ALTER TABLE half_done ALTER id TYPE bigint;
SELECT setval('half_done_id_seq', 2100000000);
CREATE SEQUENCE tickets AS integer INCREMENT -1;
SELECT setval('tickets', -2000000000);
CREATE TABLE accounts (id bigserial PRIMARY KEY);
CREATE TABLE logins (account int REFERENCES accounts);
SELECT setval('accounts_id_seq', 2100000000);
CREATE TABLE restored (id serial PRIMARY KEY);
INSERT INTO restored SELECT generate_series(1, 500);
SELECT setval('restored_id_seq', 3);

-- Keys that are harmless.
CREATE TABLE hashes (id int PRIMARY KEY);
INSERT INTO hashes SELECT DISTINCT hashint4(i) FROM generate_series(1, 2000) i;
CREATE TABLE queue (id serial PRIMARY KEY);
ALTER SEQUENCE queue_id_seq CYCLE;
SELECT setval('queue_id_seq', 2100000000);
CREATE SEQUENCE few MAXVALUE 100;
SELECT nextval('few');

-- Partitions that end: monthly in a time zone, monthly with a large default partition, and by a key.
CREATE TABLE events (at timestamptz NOT NULL, customer_id int) PARTITION BY RANGE (at);
CREATE TABLE visits (day date NOT NULL, filler text) PARTITION BY RANGE (day);
CREATE TABLE visits_rest PARTITION OF visits DEFAULT;
CREATE TABLE readings (id bigserial PRIMARY KEY, created_at timestamptz) PARTITION BY RANGE (id);
CREATE TABLE readings_p0 PARTITION OF readings FOR VALUES FROM (0) TO (3000);
INSERT INTO readings (created_at) SELECT now() - i * interval '1 hour' FROM generate_series(2400, 1, -1) i;
CREATE TABLE closed (day date) PARTITION BY RANGE (day);
CREATE TABLE closed_2019 PARTITION OF closed FOR VALUES FROM ('2019-01-01') TO ('2020-01-01');
SET timezone = 'Asia/Kolkata';
DO $$DECLARE m timestamptz := date_trunc('month', now() + interval '5 days'); name text := to_char(m, '"events_y"YYYY"m"MM');
BEGIN
  EXECUTE format('CREATE TABLE %I PARTITION OF events FOR VALUES FROM (%L) TO (%L)', name, m, m + '1 month');
  EXECUTE format('ALTER TABLE %I ADD FOREIGN KEY (customer_id) REFERENCES customers, ADD CHECK (at >= %L AND at < %L)',
    name, m, m + '1 month');
  EXECUTE format('CREATE INDEX ON %I (customer_id)', name);
  EXECUTE format('CREATE TABLE visits_last PARTITION OF visits FOR VALUES FROM (%L) TO (%L)',
    (m - interval '3 months')::date, (m - interval '2 months')::date);
END$$;
RESET timezone;
INSERT INTO visits SELECT current_date, repeat('x', 900) FROM generate_series(1, 10000);

-- Indexes.
CREATE TABLE products (id int PRIMARY KEY, code text, name text, customer_id int REFERENCES customers, filler text);
INSERT INTO products SELECT i, md5(i::text), md5(i::text), 1, md5(i::text) FROM generate_series(1, 25000) i;
CREATE INDEX products_again ON products (id);
CREATE INDEX products_unused ON products (name);
CREATE UNIQUE INDEX products_unique ON products (code);
CREATE INDEX products_reference ON products (customer_id, filler);
CREATE INDEX products_invalid ON products (filler, name);
UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'products_invalid'::regclass;
CREATE INDEX shipments_incomplete ON ONLY shipments (part);

CREATE TABLE sessions (id int) WITH (autovacuum_enabled = off);
INSERT INTO sessions SELECT generate_series(1, 12000);
DELETE FROM sessions WHERE id > 1000;
CREATE TABLE throttled (filler text) WITH (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1);
INSERT INTO throttled SELECT repeat('x', 300) FROM generate_series(1, 13000);
DELETE FROM throttled WHERE ctid > '(90,0)';
CREATE TABLE lazy WITH (autovacuum_vacuum_scale_factor = 2) AS SELECT generate_series(1, 150000) AS n;
DELETE FROM lazy WHERE n > 40000;
ANALYZE;
