-- About 470,000 rows: 50,000 articles with their activity, revisions and files.
INSERT INTO directus_settings (project_name) VALUES ('Magazine');
INSERT INTO directus_roles (id, name, admin_access) VALUES (md5('editors')::uuid, 'Editors', true);

INSERT INTO directus_users (id, first_name, email, role, token)
SELECT md5(n::text)::uuid, 'User ' || n, 'user' || n || '@example.org', md5('editors')::uuid,
       CASE n WHEN 0 THEN 'release-suite' END
FROM generate_series(0, 199) n;

CREATE TABLE articles (
    id serial PRIMARY KEY,
    title varchar(255) NOT NULL,
    body text,
    author uuid REFERENCES directus_users,
    date_created timestamptz NOT NULL DEFAULT now()
);
INSERT INTO directus_collections (collection) VALUES ('articles');

INSERT INTO articles (title, body, author, date_created)
SELECT 'Article ' || n, repeat(md5(n::text) || ' ', 8), md5((n % 200)::text)::uuid,
       now() - (50000 - n) * interval '10 minutes'
FROM generate_series(1, 50000) n;

INSERT INTO directus_activity (action, "user", timestamp, ip, user_agent, collection, item)
SELECT CASE n WHEN 0 THEN 'create' ELSE 'update' END, author, date_created, '127.0.0.1', 'Mozilla/5.0', 'articles', id
FROM articles, generate_series(0, 3) n ORDER BY id, n;

INSERT INTO directus_revisions (activity, collection, item, data, delta)
SELECT id, collection, item, json_build_object('id', item, 'title', 'Draft ' || id),
       json_build_object('title', 'Draft ' || id)
FROM directus_activity;

INSERT INTO directus_activity (action, "user", collection, item, comment)
SELECT 'comment', author, 'articles', id, 'Please shorten ' || title FROM articles WHERE id % 100 = 0;

INSERT INTO directus_files (id, storage, filename_disk, filename_download, title, type, uploaded_by, uploaded_on)
SELECT gen_random_uuid(), 'local', id || '.jpg', id || '.jpg', title, 'image/jpeg', author, date_created
FROM articles WHERE id % 5 < 2;
