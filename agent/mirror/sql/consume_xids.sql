DO $$BEGIN
  IF pg_catalog.txid_current() < %d THEN RAISE 'too many transactions to skip'; END IF;
  WHILE pg_catalog.txid_current() < %d LOOP COMMIT; END LOOP;
END$$
