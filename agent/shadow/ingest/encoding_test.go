package ingest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow/change"
	"foreshadow/cluster/pace/pacetest"
	"foreshadow/sql/history"
)

func TestUnconvertibleTextDoesNotStopCapture(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	for _, c := range []struct{ encoding, copied, streamed, want string }{
		{"SQL_ASCII", `E'caf\303\251'), (2, E'caf\351'`, `E'na\357ve'`, `café caf\351 na\357ve`},
		{"WIN1252", `E'caf\351'), (2, E'\201\\\351'`, `E'\200\215'`, `café \201\é €\215`},
		{"WIN1250", `E'caf\351'), (2, E'\201\\\351'`, `E'\200'`, `café \201\é €`},
		{"EUC_JP", `E'\244\242'), (2, E'\365\241'`, `E'x\365\242'`, `あ \365\241 x\365\242`},
	} {
		t.Run(c.encoding, func(t *testing.T) {
			db := strings.ToLower(c.encoding)
			pg.Exec(t, "postgres", fmt.Sprintf("CREATE DATABASE %s ENCODING '%s' LC_COLLATE 'C' LC_CTYPE 'C' TEMPLATE template0", db, c.encoding))
			pg.Exec(t, db, "CREATE TABLE odd (id int PRIMARY KEY, v text); CREATE TABLE fine (id int PRIMARY KEY, v text); CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TABLE sick (m mood)")
			pg.Exec(t, db, "INSERT INTO odd VALUES (1, "+c.copied+"); INSERT INTO fine VALUES (1, 'before'); INSERT INTO sick VALUES ('b'); DELETE FROM pg_enum WHERE enumlabel = 'b'")
			if c.encoding == "WIN1250" { // the table is copied without the planner
				pg.Exec(t, db, pgtest.Unplannable+"CREATE STATISTICS odd_sizes ON (size(v)) FROM odd")
			}
			a := launchOn(t, pg, t.TempDir(), pg.DSN("postgres", db), 0)
			a.ready()
			pg.Exec(t, db, "INSERT INTO odd VALUES (3, "+c.streamed+"); INSERT INTO fine VALUES (2, 'after')")
			for table, want := range map[string]string{"odd": c.want, "fine": "before after"} {
				oid, _ := strconv.Atoi(pg.Query(t, db, "SELECT '"+table+"'::regclass::oid::text")[0][0])
				pacetest.Eventually(t, table+" has its rows", func() bool {
					rows, err := a.shadowed(uint32(oid), 0)
					if err != nil || len(rows) <= strings.Count(want, " ") {
						return false
					}
					if got := strings.Join(rows, " "); got != numbered(want) {
						t.Fatalf("%s has %s, want %s", table, got, numbered(want))
					}
					return true
				})
			}

			if got := a.store.Octal(); !slices.Equal(got, []string{"public.odd"}) {
				t.Errorf("tables with invalid UTF-8 = %q, want %v", got, []string{"public.odd"})
			}
			if got := a.in.Status().LeftOut; !strings.Contains(got, "public.sick (the primary cannot read it: invalid internal value for enum") {
				t.Errorf("LeftOut = %q, want public.sick as unreadable", got)
			}
			if c.encoding == "EUC_JP" { // the last one
				a.meetsUnsendable(db)
			}
			a.stop()
			pg.Exec(t, db, "SELECT pg_drop_replication_slot('foreshadow')")
		})
	}
}

// numbered puts 1|, 2|, ... before words.
func numbered(words string) string {
	list := strings.Fields(words)
	for i := range list {
		list[i] = fmt.Sprintf("%d|%s", i+1, list[i])
	}
	return strings.Join(list, " ")
}

// meetsUnsendable changes a row that the primary could read when it was copied, and no longer can.
func (a *agent) meetsUnsendable(db string) {
	a.t.Helper()
	a.pg.Exec(a.t, db, "CREATE TYPE late AS ENUM ('a', 'b'); CREATE TABLE ill (id int PRIMARY KEY, m late); INSERT INTO ill VALUES (1, 'b')")
	pacetest.Eventually(a.t, "the table is copied", func() bool {
		rels, err := a.store.Relations(a.t.Context())
		return err == nil && slices.ContainsFunc(rels, func(r change.Relation) bool { return r.Name == "ill" })
	})
	a.pg.Exec(a.t, db, "DELETE FROM pg_enum WHERE enumlabel = 'b' AND enumtypid = 'late'::regtype")
	a.pg.Exec(a.t, db, "UPDATE ill SET id = 2; INSERT INTO fine VALUES (3, 'and on')")
	pacetest.Eventually(a.t, "the other tables go on", func() bool {
		s := a.in.Status()
		return s.State == Streaming && strings.Contains(s.LeftOut, "public.ill (the primary cannot read it")
	})
	a.pg.Exec(a.t, db, "INSERT INTO fine VALUES (4, 'and on'); UPDATE ill SET id = 3")
	end, err := history.ParseLSN(a.pg.Query(a.t, db, "SELECT pg_current_wal_flush_lsn()::text")[0][0])
	if err != nil {
		a.t.Fatal(err)
	}
	pacetest.Eventually(a.t, "the stream has passed the table", func() bool { return a.in.Status().Received >= end })
}
