CREATE TABLE customers (id bigserial PRIMARY KEY, tenant_id int NOT NULL, email text UNIQUE, name varchar(80),
  state text, settings jsonb, tags text[], created_at timestamptz NOT NULL DEFAULT now(), deleted_at timestamp);
CREATE TABLE orders (id bigserial PRIMARY KEY, tenant_id int NOT NULL, customer_id bigint REFERENCES customers,
  state text NOT NULL, total numeric(10,2), paid boolean, day date, created_at timestamptz NOT NULL DEFAULT now());
CREATE TABLE items (order_id bigint REFERENCES orders, line int, sku uuid, quantity int NOT NULL, PRIMARY KEY (order_id, line));
CREATE TABLE sessions (key varchar(40) PRIMARY KEY, data text, expires timestamptz);
CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
