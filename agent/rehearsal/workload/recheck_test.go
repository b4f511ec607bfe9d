package workload

import "testing"

func TestChangesAreFoundWithoutFailingCalls(t *testing.T) {
	t.Parallel()
	server, o := plain(t)
	server.Exec(t, "postgres", `CREATE TYPE old AS ENUM ('a'); CREATE TYPE mood AS ENUM ('a'); CREATE TABLE gone ();
		CREATE TABLE t (id serial PRIMARY KEY, n int, name varchar(9), state varchar, kind old, note text, cut text);
		INSERT INTO t (n, name, state, kind) SELECT g, 'a', 'a', 'a' FROM generate_series(1, 50) g`)
	cases := []struct{ text, want string }{
		{"UPDATE t SET n = $1, name = $2, kind = $3 WHERE n IN ($4) AND name = $5", ""},
		{"UPDATE t SET state = $1 WHERE id = $2", "42804"},
		{"UPDATE t SET state = CASE WHEN id = $1 THEN $2 END", "42804 for any driver"},
		{"INSERT INTO t (n) VALUES ($1)", "SELECT setval('public.t_id_seq', max(id)) FROM t"},
		{"SELECT absent(n, name, $1) FROM t", ""},
		{"SELECT absent(note) FROM t", `column "note" of public.t`},
		{"SELECT absent(cut) FROM t", `column "cut" of public.t has type character varying(3) instead of text`},
		{"SELECT absent() FROM gone", "relation public.gone"},
		{"UPDATE t SET note = $1 RETURNING WITH (OLD AS o) o.id", `column "note" of public.t`},
		{"SELECT n FROM t WHERE id IN ($0, $2000000000)", ""},
	}
	for _, c := range cases {
		o.Statements = append(o.Statements, Statement{Text: c.text})
	}
	r := newTestReplay(t, o)

	server.Exec(t, "postgres", `ALTER TABLE t ALTER n TYPE bigint, ALTER name TYPE text, ALTER cut TYPE varchar(3),
		ALTER state TYPE mood USING state::mood, ALTER kind TYPE mood USING kind::text::mood, DROP note;
		DROP TYPE old; DROP TABLE gone; ALTER SEQUENCE t_id_seq RESTART`)
	var skipped []int
	for _, s := range r.Skipped() {
		skipped = append(skipped, s.Index)
	}
	rechecks, err := r.Recheck(t.Context(), o, skipped)
	if err != nil {
		t.Fatal(err)
	}

	probes := probeEach(t, r, o)
	for i, c := range cases {
		got := rechecks[i].Missing + rechecks[i].Retyped
		if p := probes[i]; p != nil {
			got = p.SequenceRepair
			if p.RejectedTypes != nil {
				got += p.RejectedTypes.Code
			}
			if p.Rejected != nil {
				got += " for any driver"
			}
		}
		if got != c.want {
			t.Errorf("%s: found %q, want %q", c.text, got, c.want)
		}
	}
}
