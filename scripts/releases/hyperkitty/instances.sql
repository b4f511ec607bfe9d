-- The last message of rows.sql is six weeks old, so no growth would be forecast. This moves all rows to the present.
SELECT now() - max(date_active) AS lag INTO TEMPORARY archive FROM hyperkitty_thread;

UPDATE hyperkitty_thread SET date_active = date_active + lag FROM archive WHERE lag > '1 day';
UPDATE hyperkitty_email SET date = date + lag, archived_date = archived_date + lag FROM archive WHERE lag > '1 day';
ANALYZE hyperkitty_thread, hyperkitty_email;
