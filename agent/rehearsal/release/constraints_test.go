package release

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal"
	"foreshadow/forecast/risk"
)

// capturedServer serves the captured rows from a server, and makes no trial runs.
type capturedServer struct{ conn *pgx.Conn }

func (c capturedServer) ReadRows(ctx context.Context, _, _, sql string, _ int) (string, error) {
	var rows strings.Builder
	_, err := c.conn.PgConn().CopyTo(ctx, &rows, "COPY ("+sql+") TO STDOUT")
	return rows.String(), err
}

func (capturedServer) Assess(context.Context, string, string, string, time.Duration) ([]risk.Assessment, error) {
	return nil, nil
}

const membersSQL = `SET search_path = public;
CREATE TABLE members (id int PRIMARY KEY, email text, age int, sponsor int, city text, note text);
INSERT INTO members SELECT i, 'm' || i, 30, 1, 'c' || i, NULL FROM generate_series(1, 100) i;`

func TestConstraintsAreJudgedOnCapturedRows(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	primary.Exec(t, "postgres", membersSQL+"UPDATE members SET city = 'c1' WHERE id = 2")
	captured := capturedServer{primary.Conn(t, "postgres")}

	instance := newTestInstance(t)
	instance.Run("next", membersSQL+`ALTER TABLE members OWNER TO foreshadow_approver;
		INSERT INTO members VALUES (101, 'M1', 30, 1), (102, NULL, 30, 1), (103, 'x', -1, 1), (104, 'y', 30, 999);
		ALTER TABLE members ADD CONSTRAINT born CHECK (age >= 0) NOT VALID;
		CREATE TABLE visits (member int REFERENCES members); INSERT INTO visits VALUES (101);
		CREATE FUNCTION fill() RETURNS void LANGUAGE sql AS $$UPDATE members SET note = 'none'$$`)
	r, err := rehearsal.New(rehearsal.Options{Dir: filepath.Join(pgtest.Dir(t), "reports"), Instances: instance,
		Captured: func() rehearsal.Captured { return captured },
		Source: func(string) (rehearsal.Source, error) {
			return rehearsal.Source{SystemID: "1", Predictor: noLoad{}}, nil
		}})
	if err != nil {
		t.Fatal(err)
	}

	const applied = "nothing is known of how production uses it" // the migration itself was accepted
	const byEmail = "CREATE UNIQUE INDEX ON members (lower(email)) WHERE id > 0"
	const byCity = "ALTER TABLE members ADD UNIQUE (city)"
	for _, c := range []struct{ name, script, verdict, reason, detail string }{
		{"only the instance violates", byEmail + `; ALTER TABLE members ALTER email SET NOT NULL, VALIDATE CONSTRAINT born;
			ALTER TABLE members ADD CONSTRAINT known FOREIGN KEY (sponsor) REFERENCES members NOT VALID;
			ALTER TABLE members VALIDATE CONSTRAINT known; SELECT fill(); ALTER TABLE members ALTER note SET NOT NULL;
			UPDATE members SET city = city || '-' || id;` + byCity, rehearsal.Unknown, applied, "4 rows were removed"},
		{"only the primary violates", byCity, rehearsal.Fail, "captured rows of public.members", ""},
		{"cast before the constraint", "ALTER TABLE members ALTER note TYPE text USING (note::text), ALTER note SET NOT NULL",
			rehearsal.Fail, "captured rows of public.members", ""},
		{"any row violates", "ALTER TABLE members ADD rank int NOT NULL", rehearsal.Fail, "today's rows", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := Run(t.Context(), r, Request{Instance: "next", User: "ci", Script: c.script})
			if err != nil {
				t.Fatal(err)
			}
			details := fmt.Sprint(got.Details())
			if got.Verdict != c.verdict || !strings.Contains(got.Reason, c.reason) || !strings.Contains(details, c.detail) {
				t.Errorf("got %s: %s %s; want %s: %s [%s]", got.Verdict, got.Reason, details, c.verdict, c.reason, c.detail)
			}
		})
	}

	t.Run("removed rows are not lost data", func(t *testing.T) {
		got, err := Run(t.Context(), r, Request{Instance: "next", User: "ci",
			Script: "ALTER TABLE members ALTER age TYPE numeric;" + byEmail,
			Params: map[string]string{"duration": "100ms", "max_block": "1min", "only_statements": "on",
				"statements": "20/s: SELECT email FROM members WHERE id = $1"}})
		if err != nil || got.Verdict != rehearsal.Pass {
			t.Errorf("got %+v, %v; want pass", got, err)
		}
	})

	t.Run("command is repeated", func(t *testing.T) {
		run := func(expected string, status int, reason string) *rehearsal.Report {
			request := Request{Instance: "next", User: "ci", Params: map[string]string{"expected_ddl": expected}}
			request.Authorize = allowTest
			test, err := StartCommand(t.Context(), r, request)
			if err != nil {
				t.Fatal(err)
			}
			defer test.Close()
			dialCommand(t, test).run("BEGIN", "ALTER TABLE members ADD rank int", byEmail, "COMMIT")
			return finishCommand(t, test, status, rehearsal.Unknown, reason)
		}
		first := run("", 1, "today's rows satisfy")
		run(first.FindStep(rehearsal.PhaseRepeat).Text, 0, applied)
	})
}

const staysSQL = `SET search_path = public;
CREATE TABLE rooms (id int4range, during int4range, PRIMARY KEY (id, during WITHOUT OVERLAPS));
INSERT INTO rooms VALUES ('[1,2)', '[0,5)'), ('[1,2)', '[5,20)');
CREATE TABLE stays (id int PRIMARY KEY, room int4range, during int4range, payer int,
	CONSTRAINT paid FOREIGN KEY (payer) REFERENCES stays NOT ENFORCED);
INSERT INTO stays VALUES (1, '[1,2)', '[1,9)', 1);
ALTER TABLE stays ADD CONSTRAINT open FOREIGN KEY (room, PERIOD during) REFERENCES rooms NOT VALID;`

func TestNewFormsOfConstraintsAreCheckedOnCapturedRows(t *testing.T) {
	t.Parallel()
	if pgtest.Major(t) < 18 {
		t.Skip("SKIPPED: these constraints exist since PostgreSQL 18")
	}
	conn := pgtest.Start(t).Conn(t, "postgres")
	run := func(sql string) error {
		_, err := conn.Exec(t.Context(), sql)
		return err
	}
	if err := run(staysSQL); err != nil {
		t.Fatal(err)
	}

	for _, row := range []string{"'[1,2)', '[9,12)', 1", "'[1,2)', '[8,12)', 3", "'[1,2)', 'empty', NULL",
		"'[1,2)', '[20,21)', 1"} {
		for _, change := range []string{"ADD CONSTRAINT n NOT NULL payer NO INHERIT", "ADD CHECK (payer < 3) ENFORCED",
			"ALTER CONSTRAINT paid ENFORCED", "ADD UNIQUE (room, during WITHOUT OVERLAPS)", "VALIDATE CONSTRAINT open",
			"ADD FOREIGN KEY (room, PERIOD during) REFERENCES rooms (id, PERIOD during)"} {
			sql := "ALTER TABLE stays " + change
			script, err := risk.Parse(sql)
			if err == nil {
				err = run("BEGIN; SET LOCAL session_replication_role = replica; INSERT INTO stays VALUES (2, " + row + ")")
			}
			if err != nil {
				t.Fatal(err)
			}
			described, err := readCatalog(t.Context(), script, conn)
			if err != nil {
				t.Fatal(err)
			}

			var got bool
			for _, check := range script.RowChecks(described) {
				violated, known := check.Search(t.Context(), func(ctx context.Context, sql string, _ int) (string, error) {
					return capturedServer{conn}.ReadRows(ctx, "", "", sql, 0)
				})
				got = got || violated || !known
			}
			if err := run(sql); got != (err != nil) {
				t.Errorf("%s with (%s): violated or unknown = %t, but the server returns %v", change, row, got, err)
			}
			if err := run("ROLLBACK"); err != nil {
				t.Fatal(err)
			}
		}
	}
}
