-- Account 7 has 60,000 of the invoices, and each other account 30.
SET search_path = public; CREATE ROLE web; SET ROLE foreshadow_approver;
CREATE TABLE accounts AS SELECT i id, 'secret' || i || '@example.org' AS email FROM generate_series(1, 1000) i;
ALTER TABLE accounts ADD PRIMARY KEY (id), ADD UNIQUE (email);
CREATE TABLE invoices AS
  SELECT i id, CASE WHEN i % 3 > 0 THEN 7 ELSE 1 + i / 3 % 1000 END account_id, 1 + i % 997 AS agent_id, 'secret' || i AS reference,
         CASE WHEN i > 89990 THEN 'open' ELSE 'paid' END state, now() + i * interval '1 s' created_at
    FROM generate_series(1, 90000) i;
CREATE TABLE agents AS SELECT i id FROM generate_series(1, 997) i;
ALTER TABLE agents ADD PRIMARY KEY (id);
ALTER TABLE invoices ADD PRIMARY KEY (id), ADD FOREIGN KEY (account_id) REFERENCES accounts ON DELETE CASCADE,
  ADD FOREIGN KEY (agent_id) REFERENCES agents;
CREATE INDEX ON invoices (account_id);
CREATE INDEX ON invoices (id) WHERE state = 'open';
CREATE TABLE visits (id serial PRIMARY KEY, page text NOT NULL);
CREATE FUNCTION count_invoices() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN PERFORM FROM invoices WHERE reference = NEW.page; RETURN NEW; END';
CREATE TRIGGER counts AFTER INSERT ON visits FOR EACH ROW EXECUTE FUNCTION count_invoices();
GRANT ALL ON ALL TABLES IN SCHEMA public TO web;
ANALYZE;
