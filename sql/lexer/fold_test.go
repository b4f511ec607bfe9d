package lexer

import (
	"strings"
	"testing"
)

func TestFoldKeepsTablesAndConditions(t *testing.T) {
	t.Parallel()
	columns := strings.Repeat(`"page"."title", `, 9) + `extract(day FROM "At")`
	for text, want := range map[string]string{
		"SELECT \"id\"\n FROM page":                    `SELECT "id" FROM page`,
		`SELECT * FROM "page" WHERE "page"."Id" = $1`:  `SELECT ... FROM page WHERE page."Id" = $1`,
		"SELECT 1 FROM (SELECT * FROM page) s":         "SELECT 1 FROM (SELECT ... FROM page) s",
		"SELECT * FROM a JOIN b ON f(*) WHERE x":       "SELECT ... FROM a JOIN ... WHERE x",
		"INSERT INTO page (*) VALUES (*) RETURNING id": "INSERT INTO page ( ... ) VALUES ... RETURNING id",
		"UPDATE page SET * WHERE id = $1":              "UPDATE page SET ... WHERE id = $1",
		strings.Repeat("é", 70):                        strings.Repeat("é", 57) + "...",
	} {
		if got := Fold(strings.ReplaceAll(text, "*", columns), 60); got != want {
			t.Errorf("Fold(%q) = %q, want %q", text, got, want)
		}
	}
}
