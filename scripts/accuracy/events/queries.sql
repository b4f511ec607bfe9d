-- values: hot_worker
SELECT worker_id FROM events GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 3;
-- values: new_case
SELECT id FROM cases ORDER BY created_at DESC LIMIT 50;

-- query: newest events
SELECT * FROM events e JOIN cases c ON c.id = case_id ORDER BY e.created_at DESC LIMIT 50;
-- query: recent events
SELECT * FROM events WHERE created_at > :now - interval '30 days';
-- query: recently changed
SELECT * FROM cases WHERE updated_at > :now - interval '14 days';
-- query: recently closed
SELECT * FROM cases WHERE closed_at > :now - interval '30 days';
-- query: events of a busy worker
SELECT * FROM events WHERE worker_id = :hot_worker;
-- query: events of a new case
SELECT * FROM events WHERE case_id = :new_case;
-- query: events of open cases
SELECT e.* FROM cases c JOIN events e ON case_id = c.id WHERE closed_at IS NULL;
-- query: active
SELECT * FROM cases WHERE status = 'active';
-- query: closed
SELECT id, closed_at FROM cases WHERE status = 'closed';
-- query: overdue
SELECT * FROM cases WHERE status <> 'closed' AND created_at < :now - interval '30 days';
-- query: long cases
SELECT * FROM cases WHERE event_count >= 6;
-- query: work by activity
SELECT worker_id, activity, count(*) FROM events GROUP BY 1, 2;
-- query: cases by week
SELECT date_trunc('week', created_at), count(*) FROM cases GROUP BY 1;
