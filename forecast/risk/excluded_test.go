package risk_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"foreshadow/agent/mirror"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/forecast/risk"
	"foreshadow/sql/sqlerr"
)

func TestStepsThatDependOnExcludedValuesAreUntried(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	server.CreateDatabase(t, "shop")
	conn := server.Conn(t, "shop")
	_, err := conn.Exec(t.Context(), `CREATE TABLE users (email text, secret text); CREATE TABLE secret_cards (id int PRIMARY KEY);
		CREATE TABLE payments (card int)`)
	if err := errors.Join(err, conn.Close(t.Context())); err != nil { // a template must not be in use
		t.Fatal(err)
	}
	if err := mirror.PrepareScratch(t.Context(), server.Server, "postgres", "shop", true); err != nil {
		t.Fatal(err)
	}
	read := func(_ context.Context, sql string, _ int) (string, error) {
		switch {
		case strings.Contains(sql, "secret"):
			return "", sqlerr.New(sqlerr.FeatureNotSupported, "it is excluded")
		case strings.Contains(sql, "payments"):
			return "1\n", nil
		}
		return "", nil
	}

	for sql, untried := range map[string]bool{
		"CREATE UNIQUE INDEX CONCURRENTLY ON users (secret)":                  true,
		"CREATE UNIQUE INDEX CONCURRENTLY ON users (email)":                   false,
		"ALTER TABLE secret_cards ADD brand text NOT NULL":                    true,
		"ALTER TABLE secret_cards ADD brand text":                             false,
		"ALTER TABLE payments ADD FOREIGN KEY (card) REFERENCES secret_cards": true,
		"INSERT INTO payments SELECT secret::int FROM users":                  true,
	} {
		t.Run(sql, func(t *testing.T) {
			script, err := risk.Parse(sql)
			if err != nil {
				t.Fatal(err)
			}
			open := func(name string) *mirror.Scratch {
				scratch, err := mirror.OpenScratch(t.Context(), server.Server, "postgres", "shop", name, nil)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(scratch.Close)
				return scratch
			}
			catalog, err := script.Catalog(t.Context(), open("described").Query)
			if err != nil {
				t.Fatal(err)
			}

			scratch := open("tried")
			if err := script.Fill(t.Context(), scratch, catalog, risk.WholeTable, read); err != nil {
				t.Fatal(err)
			}
			steps, err := script.Rehearse(t.Context(), scratch, catalog)
			if err != nil || steps[0].Fails != "" || strings.Contains(steps[0].Untried, "excluded") != untried {
				t.Errorf("got %+v, %v; want no failure, and untried = %v", steps, err, untried)
			}
		})
	}
}
