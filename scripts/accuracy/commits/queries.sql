-- values: hot_author
SELECT author_id FROM commits GROUP BY 1 ORDER BY count(*) DESC, 1 LIMIT 3;
-- values: hot_file
SELECT id FROM files ORDER BY change_count DESC, 1 LIMIT 3;
-- values: new_commit
SELECT id FROM commits ORDER BY created_at DESC LIMIT 50;

-- query: newest commits
SELECT * FROM commits c JOIN authors a ON a.id = author_id ORDER BY c.created_at DESC LIMIT 50;
-- query: recent commits
SELECT * FROM commits WHERE created_at > :now - interval '30 days';
-- query: active authors
SELECT DISTINCT author_id FROM commits WHERE created_at > :now - interval '90 days';
-- query: recently changed files
SELECT * FROM files WHERE updated_at > :now - interval '30 days';
-- query: commits of a busy author
SELECT * FROM commits WHERE author_id = :hot_author;
-- query: log of a busy file
SELECT c.* FROM changes JOIN commits c ON c.id = commit_id WHERE file_id = :hot_file;
-- query: changes of a new commit
SELECT * FROM changes WHERE commit_id = :new_commit;
-- query: often changed files
SELECT * FROM files WHERE change_count >= 10;
-- query: additions
SELECT * FROM changes WHERE kind = 'A';
-- query: changes by author
SELECT author_id, count(*) FROM changes JOIN commits c ON c.id = commit_id GROUP BY 1;
