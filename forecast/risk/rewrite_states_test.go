package risk_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/pgtest"
)

const keysSchemaSQL = `CREATE TABLE owners (id int NOT NULL, name text);
	CREATE UNIQUE INDEX owners_pkey ON owners (id);
	CREATE TABLE votes (id int PRIMARY KEY, owner int REFERENCES owners (id), post int NOT NULL, code text UNIQUE, note text);
	CREATE UNIQUE INDEX one_post ON votes (post);
	CREATE TABLE visits (id int NOT NULL, owner int, host int CONSTRAINT of_host REFERENCES owners (id)) PARTITION BY RANGE (id);
	CREATE TABLE visits_1 PARTITION OF visits FOR VALUES FROM (0) TO (10);
	CREATE TABLE visits_2 PARTITION OF visits FOR VALUES FROM (10) TO (20) PARTITION BY RANGE (id);
	CREATE TABLE visits_2a PARTITION OF visits_2 FOR VALUES FROM (10) TO (20);
	INSERT INTO owners SELECT i, 'o' || i FROM generate_series(1, 19) i;
	INSERT INTO votes SELECT id, id, id, id FROM owners;
	INSERT INTO visits SELECT id, id, id FROM owners`

// rulesSQL lists what restricts the rows of each table.
const rulesSQL = `SELECT conrelid::regclass || ' ' || unnest(ARRAY[conname::text, contype::text])
	FROM pg_constraint WHERE conrelid >= 16384 AND contype <> 'n'
	UNION SELECT indexrelid::regclass::text FROM pg_index WHERE indrelid >= 16384 AND indisunique AND indisvalid
	UNION SELECT tgrelid::regclass || ' ' || tgname FROM pg_trigger WHERE NOT tgisinternal`

// commitPoints returns the numbers of statements after which no transaction is open, beginning with 0.
func commitPoints(statements []string) []int {
	points := []int{0}
	inBlock := false
	for i, sql := range statements {
		if inBlock = sql == "BEGIN;" || inBlock && sql != "COMMIT;"; !inBlock {
			points = append(points, i+1)
		}
	}
	return points
}

// checkRulesRemain requires that a rule that exists before and after some statements also exists at each commit.
func (s rewriteServer) checkRulesRemain(t *testing.T, statements []string) {
	t.Helper()
	s.Exec(t, "postgres", "CREATE DATABASE watched TEMPLATE original")
	defer s.Exec(t, "postgres", "DROP DATABASE watched WITH (FORCE)")
	conn := s.connect(t, "watched")
	defer conn.Close(t.Context())

	points := commitPoints(statements)
	rules := map[int][]string{}
	for i, sql := range slices.Concat([]string{"SELECT"}, statements) {
		_, err := conn.PgConn().Exec(t.Context(), sql).ReadAll()
		if err == nil {
			rules[i], err = catalog.Values[string](t.Context(), conn, rulesSQL)
		}
		if err != nil {
			t.Fatalf("%s: %v\nin %q", sql, err, statements)
		}
	}

	for _, rule := range rules[0] {
		isMissing := func(point int) bool { return !slices.Contains(rules[point], rule) }
		if i := slices.IndexFunc(points, isMissing); i >= 0 && !isMissing(len(statements)) {
			t.Errorf("%q is missing after %q", rule, statements[:points[i]])
		}
	}
}

// checkRewrite requires a complete rewrite of a transaction, and returns its statements.
func (s rewriteServer) checkRewrite(t *testing.T, sql string) []string {
	t.Helper()
	rewrite := s.rewrite(t, sql, true)
	if len(rewrite.Parts) == 0 || len(rewrite.Remaining) > 0 {
		t.Errorf("%s: remaining = %q, want a complete rewrite", sql, rewrite.Remaining)
		return nil
	}
	statements := statementsOf(rewrite.Parts...)
	s.checkEveryInterruption(t, s.stateAfter(t, []string{sql}), rewrite.Parts)
	s.checkRulesRemain(t, statements)
	return statements
}

func TestNoKeyIsMissingBetweenTwoCommits(t *testing.T) {
	t.Parallel()
	s := newRewriteServer(t, pgtest.Start(t), keysSchemaSQL)
	const dropKey = "ALTER TABLE votes DROP CONSTRAINT votes_pkey /* quick */;"
	for _, sql := range []string{
		dropKey + "ALTER TABLE votes ADD PRIMARY KEY (owner, post)",
		dropKey + `ALTER TABLE votes ADD random uuid NOT NULL DEFAULT gen_random_uuid();
			ALTER TABLE votes ADD CONSTRAINT votes_pkey PRIMARY KEY (random)`,
		"ALTER TABLE votes DROP id /* quick */; ALTER TABLE votes ADD PRIMARY KEY (post)",
		"ALTER TABLE votes DROP id, ADD PRIMARY KEY (post)",
		"ALTER TABLE owners ADD CONSTRAINT owners_pkey PRIMARY KEY USING INDEX owners_pkey /* quick */",
		`DROP INDEX one_post /* quick */; DELETE FROM votes WHERE id > 9; CREATE UNIQUE INDEX one_post ON votes (owner)`,
	} {
		s.checkRewrite(t, sql)
	}
}

func TestKeyThatAWriteNeedsDroppedKeepsItsTransaction(t *testing.T) {
	t.Parallel()
	s := newRewriteServer(t, pgtest.Start(t), keysSchemaSQL)
	rewrite := s.rewrite(t, `ALTER TABLE votes DROP CONSTRAINT votes_code_key /* quick */; UPDATE votes SET code = 'same';
		ALTER TABLE votes ADD CONSTRAINT votes_code_key UNIQUE (code, post)`, true)
	if got := strings.Join(rewrite.Remaining, "\n"); len(rewrite.Parts) > 0 || !strings.Contains(got, "would lack") {
		t.Errorf("rewrite = %q, remaining = %q, want only the reason", rewrite.Parts, got)
	}
}

func TestPartitionThatIsCreatedAtAnyCommitGetsTheConstraint(t *testing.T) {
	t.Parallel()
	const partition = "CREATE TABLE visits_3 PARTITION OF visits FOR VALUES FROM (20) TO (30)"
	for _, sql := range []string{
		"ALTER TABLE visits ADD FOREIGN KEY (owner) REFERENCES owners (id)",
		"ALTER TABLE visits ADD PRIMARY KEY (id)",
		"ALTER TABLE visits ADD CONSTRAINT positive CHECK (owner > 0)",
		`ALTER TABLE visits DROP CONSTRAINT of_host /* quick */;
			ALTER TABLE visits ADD CONSTRAINT of_host FOREIGN KEY (host) REFERENCES owners (id) ON DELETE CASCADE`,
	} {
		t.Run(sql, func(t *testing.T) {
			t.Parallel()
			s := newRewriteServer(t, pgtest.Start(t), keysSchemaSQL)
			statements := s.checkRewrite(t, sql)
			want := s.stateAfter(t, []string{sql, partition})
			for _, point := range commitPoints(statements) {
				s.checkState(t, want, slices.Insert(slices.Clone(statements), point, partition))
			}
		})
	}
}

//suite:pgupgrade
func TestRewriteFromANewerServerRunsOnAnOlderOne(t *testing.T) {
	t.Parallel()
	newer := postgres.FindUpgrade(18, os.Getenv("FORESHADOW_INSTANCES_UPGRADE_BIN"))
	if newer == "" || pgtest.Major(t) >= 18 {
		t.Skip("SKIPPED: needs an older server, and PostgreSQL 18 in FORESHADOW_INSTANCES_UPGRADE_BIN")
	}
	const schema = keysSchemaSQL + "; CREATE VIEW posts AS SELECT post FROM votes; GRANT ALL ON posts TO PUBLIC"
	production := newRewriteServer(t, pgtest.Start(t), schema)
	restored := newRewriteServer(t, pgtest.StartWith(t, postgres.Options{BinDir: newer}), schema)

	for _, sql := range []string{
		"ALTER TABLE visits ADD FOREIGN KEY (owner) REFERENCES owners (id)",
		"ALTER TABLE votes ALTER id TYPE bigint",
		"ALTER TABLE votes ALTER post TYPE bigint", // the script creates the view again
	} {
		original := sql
		if strings.Contains(sql, "post") {
			original = "DROP VIEW posts;" + sql + strings.TrimPrefix(schema, keysSchemaSQL)
		}
		rewrite := restored.rewrite(t, sql, true)
		t.Run(sql, func(t *testing.T) {
			production.checkState(t, production.stateAfter(t, []string{original}), statementsOf(rewrite.Parts...))
		})
	}
}

func TestWriteRunsInBatchesOnlyIfThatCannotChangeItsResult(t *testing.T) {
	t.Parallel()
	s := newRewriteServer(t, pgtest.Start(t), `CREATE TABLE users (id int PRIMARY KEY, boss int, email text, level int, prefs jsonb);
		INSERT INTO users SELECT i, i - 2, ' U' || i % 700, i, '{"a": [1, 2], "b": 1}' FROM generate_series(1, 1100) i`)
	for sql, isBatched := range map[string]bool{
		"UPDATE users SET email = lower(trim(email)), prefs = jsonb_set(prefs - 'b', '{c}', '1')":              true,
		"UPDATE users u SET level = b.boss FROM users b WHERE b.id = u.boss":                                   true,
		"WITH levels (id, n) AS (VALUES (1, 5)) UPDATE users SET level = n FROM levels WHERE levels.id = boss": true,
		"DELETE FROM users u USING users older WHERE older.email = u.email AND older.id < u.id":                true,

		"UPDATE users SET level = level - '1'":                                                  false,
		"UPDATE users SET prefs = prefs #- '{a,0}'":                                             false,
		"UPDATE users SET level = coalesce(boss, level), boss = NULL":                           false,
		"UPDATE users u SET level = b.level FROM users b WHERE b.id = u.boss":                   false,
		"UPDATE users u SET prefs = to_jsonb(b) FROM users b WHERE b.id = u.boss":               false,
		"DELETE FROM users u WHERE NOT EXISTS (SELECT FROM users WHERE id = u.boss)":            false,
		"DELETE FROM users WHERE id IN (SELECT min(id) FROM users GROUP BY email)":              false,
		"WITH gone AS (DELETE FROM users WHERE id = 1) UPDATE users SET level = 0 WHERE id > 1": false,
	} {
		if isBatched {
			s.checkRewrite(t, sql)
		} else if parts := s.rewrite(t, sql, true).Parts; len(parts) > 0 {
			t.Errorf("%s: rewrite = %q, want none", sql, parts)
		}
	}
}

func TestTypeChangeLocksFewRowsOfASmallTableAtOnce(t *testing.T) {
	t.Parallel()
	const table = "CREATE TABLE events (kind int); INSERT INTO events SELECT generate_series(1, 20000)"
	s := newRewriteServer(t, pgtest.Start(t), table)
	conn := s.connect(t, "original")
	defer conn.Close(t.Context())
	for _, sql := range statementsOf(s.rewrite(t, "ALTER TABLE events ALTER kind TYPE bigint", true).Parts...) {
		if _, err := conn.PgConn().Exec(t.Context(), sql).ReadAll(); err != nil {
			t.Fatal(err)
		}
	}

	batches, err := catalog.Values[int64](t.Context(), conn, "SELECT count(*) FROM events GROUP BY xmin::text")
	if err != nil {
		t.Fatal(err)
	}
	if largest := slices.Max(batches); largest > 2000 {
		t.Errorf("largest batch = %d rows, want at most a tenth of 20000", largest)
	}
}
