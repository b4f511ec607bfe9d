CREATE TABLE IF NOT EXISTS meta (key VARCHAR, value VARCHAR);
CREATE TABLE IF NOT EXISTS position (commit_lsn UBIGINT, end_lsn UBIGINT, commit_time TIMESTAMPTZ, folded_lsn UBIGINT,
  changes BIGINT, transactions BIGINT,
  looked_lsn UBIGINT, looked_time TIMESTAMPTZ, n BIGINT, folded_n BIGINT, proof_lsn UBIGINT);
CREATE TABLE IF NOT EXISTS tables (oid UINTEGER, state VARCHAR, n BIGINT);
CREATE TABLE IF NOT EXISTS shapes (oid UINTEGER, version INTEGER, relation VARCHAR, columns VARCHAR);
-- The change log: packed rows, numbered in one sequence with the journal. bytes is the size of both rows in the view
-- log. Only earlier releases filled told_before and told_after, with rows that had the old text of a renamed label.
-- Rows are rarely equal, so dictionary compression is skipped. Later DuckDB file formats use dict_fsst instead.
CREATE TABLE IF NOT EXISTS changes (
  n BIGINT, kind UTINYINT, lsn UBIGINT, seq BIGINT, commit_time TIMESTAMPTZ, xid BIGINT, oid UINTEGER, version INTEGER,
  op UTINYINT, row_before BLOB USING COMPRESSION fsst, row_after BLOB USING COMPRESSION fsst,
  told_before BLOB, told_after BLOB, bytes BIGINT);
-- The changes stored by releases before format 3.
CREATE TABLE IF NOT EXISTS older_log (
  lsn UBIGINT, seq BIGINT, commit_time TIMESTAMPTZ, xid BIGINT, oid UINTEGER, version INTEGER, op UTINYINT,
  pk VARCHAR, before VARCHAR, after VARCHAR, unknown VARCHAR, bytes BIGINT);
CREATE OR REPLACE VIEW log AS
SELECT lsn, seq, commit_time, xid, oid, version, op,
  change_key(oid, version, op, coalesce(told_after, row_after, told_before, row_before)) AS pk,
  change_row(oid, version, op, coalesce(told_before, row_before)) AS before,
  change_row(oid, version, op, coalesce(told_after, row_after)) AS after,
  change_unknown(oid, version, op, row_after) AS unknown, bytes
FROM changes
UNION ALL FROM older_log;
-- DuckDB's calendar takes twenty times as long for this.
CREATE OR REPLACE MACRO minute_of(t) AS make_timestamptz(epoch_us(t) // 60000000 * 60000000);
-- How far a minute's changes deviate from the expectation. A low count means nothing until the minute is over.
CREATE OR REPLACE MACRO surprise_of(n, bucket, expected, lo, hi) AS
  CASE WHEN n < expected AND bucket >= minute_of(now()) THEN 0 ELSE abs(n - expected) END
    / greatest((hi - lo) / 3.92, sqrt(greatest(expected, 0)), 1);
-- Unsealed events other than changes. Older releases stored changes here too.
CREATE TABLE IF NOT EXISTS journal (
  n BIGINT, kind UTINYINT, lsn UBIGINT, seq BIGINT, commit_time TIMESTAMPTZ, xid UINTEGER, oid UINTEGER,
    version INTEGER, op UTINYINT,
  row_before BLOB, row_after BLOB);
CREATE TABLE IF NOT EXISTS copies (oid UINTEGER, state VARCHAR);
CREATE TABLE IF NOT EXISTS copied (oid UINTEGER, file UINTEGER, first UINTEGER, past UINTEGER);
CREATE TABLE IF NOT EXISTS gaps (source VARCHAR, relation VARCHAR, from_lsn UBIGINT, to_lsn UBIGINT,
  noticed_at TIMESTAMPTZ, reason VARCHAR);
-- Renewals that found differences. Earlier releases kept only the last one, in the table's state.
CREATE TABLE IF NOT EXISTS renewals (oid UINTEGER, lsn UBIGINT, read_at TIMESTAMPTZ);
CREATE TABLE IF NOT EXISTS pins (name VARCHAR, lsn UBIGINT, moment TIMESTAMPTZ);
ALTER TABLE pins ADD COLUMN IF NOT EXISTS oids VARCHAR; -- Pin.Tables as JSON
