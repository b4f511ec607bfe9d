-- The schema around the tables t and child of a fixCase. A trigger counts the children of each row in t.n.
CREATE TABLE IF NOT EXISTS t (id serial PRIMARY KEY, n int DEFAULT 0, at date DEFAULT current_date, note varchar(40));
CREATE TABLE IF NOT EXISTS child (id bigserial PRIMARY KEY, t_id int NOT NULL);
CREATE VIEW children AS SELECT id, t_id FROM child;
CREATE VIEW parents AS SELECT id FROM t;
GRANT SELECT ON parents TO PUBLIC;
CREATE FUNCTION count_child() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN UPDATE t SET n = n + 1 WHERE id = NEW.t_id; RETURN NULL; END';
CREATE TRIGGER count_child AFTER INSERT OR UPDATE ON child FOR EACH ROW EXECUTE FUNCTION count_child();
COMMENT ON CONSTRAINT t_pkey ON t IS 'the key';
COMMENT ON INDEX t_pkey IS 'its index';
ALTER TABLE t ALTER id SET STATISTICS 50, ALTER id SET (n_distinct = -1);
CREATE TABLE barrier (n int); -- shows that the subscriber has caught up
