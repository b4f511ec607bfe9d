package orchestrator_test

import "testing"

const ratingsSQL = `SELECT setseed(0.5);
CREATE TABLE members (id int PRIMARY KEY, email text, card_no int, settings text, born text);
INSERT INTO members SELECT n, md5(n::text) || '@example.org', 7 * n + 5000, json_build_array(n + 900), date '1980-01-01' + n
  FROM generate_series(1, 300) n;
CREATE TABLE films (id int PRIMARY KEY, title text);
INSERT INTO films SELECT n, md5(n::text) FROM generate_series(1, 50) n;
CREATE TABLE ratings (id serial PRIMARY KEY, member int REFERENCES members, film int REFERENCES films);
INSERT INTO ratings (member, film) SELECT m.id, f.id FROM members m, films f ORDER BY random() LIMIT 1500`

func TestDistinctColumnsAndPairsStayDistinct(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, ratingsSQL)
	p.growth = map[string]float64{"public.members": 400, "public.films": 60, "public.ratings": 3000}
	o := newOrchestrator(t, p, nil)
	build(t, o, "later", nil)

	conn := enter(t, o, "later", "postgres")
	for count, want := range map[string]string{
		"email) FROM members":           "400",
		"card_no) FROM members":         "400",
		"(member, film)) FROM ratings":  "3000",
		"settings::jsonb) FROM members": "300", // documents and dates are copied
		"born::date) FROM members":      "300",
		"title) FROM films":             "50", // too few rows for a rule
	} {
		if got := query(t, conn, "SELECT count(DISTINCT "+count)[0]; got != want {
			t.Errorf("count(DISTINCT %s = %s, want %s", count, got, want)
		}
	}
}
