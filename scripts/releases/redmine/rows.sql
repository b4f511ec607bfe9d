-- A million rows: 200,000 issues in 200 projects, with their history. Issue N belongs to project 1 + N % 200.
UPDATE users SET must_change_passwd = false;

INSERT INTO users (id, type, login, firstname, lastname, mail_notification, created_on, updated_on)
SELECT n, 'User', 'user' || n, 'User', n, 'none', now(), now() FROM generate_series(100, 299) n;
SELECT setval('users_id_seq', 299);

INSERT INTO projects (name, identifier, lft, rgt, created_on, updated_on)
SELECT 'Project ' || n, 'p' || n, 2 * n - 1, 2 * n, now(), now() FROM generate_series(1, 200) n;

INSERT INTO enabled_modules (project_id, name)
SELECT id, unnest(ARRAY['issue_tracking', 'time_tracking', 'news']) FROM projects;

INSERT INTO projects_trackers SELECT p.id, t.id FROM projects p, trackers t;
INSERT INTO members (user_id, project_id) SELECT 100 + (id + n) % 200, id FROM projects, generate_series(1, 3) n;
INSERT INTO member_roles (member_id, role_id) SELECT m.id, r.id FROM members m, roles r WHERE r.name = 'Developer';
INSERT INTO news (project_id, title, description, author_id, created_on) SELECT id, name, name, 1, now() FROM projects;

INSERT INTO issues (project_id, tracker_id, status_id, priority_id, author_id, subject, root_id, lft, rgt,
  created_on, updated_on)
SELECT 1 + n % 200, 1 + n % 3, 1 + n / 200 % 6, (SELECT id FROM enumerations WHERE name = 'Normal'), 100 + n % 199,
  'The export fails for report ' || n, n, 1, 2, created, created
FROM generate_series(1, 200000) n, LATERAL (SELECT now() - (200000 - n) * interval '10 minutes') t (created);

INSERT INTO journals (journalized_id, journalized_type, user_id, notes, created_on)
SELECT id, 'Issue', author_id, 'Reproduced with the latest build, starting at revision ' || id, created_on
FROM issues, generate_series(0, id % 2);

INSERT INTO journal_details (journal_id, property, prop_key, old_value, value)
SELECT id, 'attr', 'done_ratio', '0', '10' FROM journals;

INSERT INTO time_entries (project_id, issue_id, user_id, author_id, hours, activity_id, spent_on, tyear, tmonth, tweek,
  created_on, updated_on)
SELECT project_id, id, author_id, author_id, n, (SELECT id FROM enumerations WHERE name = 'Design'), created_on,
  extract(year FROM created_on), extract(month FROM created_on), extract(week FROM created_on), created_on, created_on
FROM issues, generate_series(1, 2) n WHERE id % 3 = 0;

INSERT INTO watchers (watchable_type, watchable_id, user_id) SELECT 'Issue', id, author_id FROM issues WHERE id % 3 = 1;
