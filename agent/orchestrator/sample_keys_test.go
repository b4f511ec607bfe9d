package orchestrator_test

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/agent/orchestrator/builder/fidelity"
	"foreshadow/agent/orchestrator/builder/seed"
	"foreshadow/agent/orchestrator/builder/seed/seedtest"
	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/capture"
	"foreshadow/agent/shadow/ingest"
)

// keyTypes are types of keys, each with an expression of 1..3000, and the type of a column that refers to the key.
var keyTypes = [][3]string{
	{"int8", "i", "int4"}, {"text", "'k ' || i || ' '", "varchar(20)"}, {"char(12)", "'k ' || i", "char(9)"},
	{"float8", "i / 4.0", "float8"}, {"float4", "i * 1e7", "float4"}, {"numeric", "i + 0.50", "numeric(10,1)"},
	{"numeric(12,3)", "i + 0.5", "numeric"}, {"date", "date '0001-01-01 BC' + i * 400", "date"},
	{"timestamp", "timestamp '2026-01-01' + i * interval '0.5 s'", "timestamp"},
	{"timestamptz", "timestamptz '2026-01-01 00:00+05:30' + i * interval '7 hours'", "timestamptz"},
	{"time", "time '00:00' + i * interval '0.25 s'", "time"}, {"interval", "i * interval '40 days 3 hours'", "interval"},
	{"bytea", "int4send(i) || '\\x00'", "bytea"}, {"uuid", "md5(i::text)::uuid", "uuid"}, {"inet", "inet '10.0.0.0' + i", "inet"},
	{"pg_lsn", "pg_lsn '1/0' + i", "pg_lsn"}, {"int4[]", "ARRAY[i, 7]", "int4[]"},
}

func TestSampleFromTheShadowFollowsKeysOfEveryType(t *testing.T) {
	t.Parallel()
	var sql strings.Builder
	for n, k := range keyTypes {
		fmt.Fprintf(&sql, `CREATE TABLE p%d ("Key" %s, flag boolean, PRIMARY KEY ("Key", flag)); INSERT INTO p%[1]d SELECT %[3]s, i %% 2 = 0 FROM generate_series(1, 1500) i;
			CREATE TABLE c%[1]d (id int PRIMARY KEY, k %[4]s, flag boolean, FOREIGN KEY (k, flag) REFERENCES p%[1]d);
			INSERT INTO c%[1]d SELECT i, %[3]s, i %% 2 = 0 FROM generate_series(1, 1400) i;`, n, k[0], k[1], k[2])
	}

	p := newPrimary(t, sql.String())
	store := capturing(t, p)
	_, pre, post, err := p.SchemaDump(within(t), "")
	if err != nil {
		t.Fatal(err)
	}
	p.CreateDatabase(t, "part")
	if err := (seedtest.Server{Server: p.Server}).Load(within(t), "part", filepath.Clean(pre)); err != nil {
		t.Fatal(err)
	}

	report, err := seed.Build(within(t), seed.Options{Server: seedtest.Server{Server: p.Server}, Database: "part", Post: post,
		Relations: store.Readable(), Store: store, Share: 0.1, RandomSeed: 1,
		Projection: dataset.Projection{From: now, To: now.Add(90 * day)}})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range report.Rows {
		if r.CheckName == fidelity.CheckNote {
			t.Errorf("%s: %s, want no note", r.Relation, r.Result)
		}
	}

	for n, k := range keyTypes {
		got := p.Query(t, "part", fmt.Sprintf("SELECT (SELECT count(*) FROM p%d), count(*) FROM c%[1]d", n))[0]
		parents, children := len(got[0]), len(got[1])
		if parents != 3 || children != 3 { // about 150 of each
			t.Errorf("%s: %s parents with %s children, want about 150 of each", k[0], got[0], got[1])
		}
	}
}

//suite:newest
func TestSampleKeepsTheParentsOfPeriods(t *testing.T) {
	t.Parallel()
	if pgtest.Major(t) < 18 {
		t.Skip("SKIPPED: foreign keys have periods since PostgreSQL 18")
	}
	p := newPrimary(t, `CREATE TABLE rooms (id int4range, during int4range, PRIMARY KEY (id, during WITHOUT OVERLAPS));
		CREATE TABLE stays (room int4range, during int4range, FOREIGN KEY (room, PERIOD during) REFERENCES rooms);
		INSERT INTO rooms SELECT int4range(i, i + 1), '[0,9)' FROM generate_series(1, 2000) i;
		INSERT INTO stays SELECT id, '[1,2)' FROM rooms`)
	p.growth = map[string]float64{"public.rooms": 2000, "public.stays": 2000}
	o := newOrchestrator(t, p, nil)
	build(t, o, "half", map[string]string{"fidelity": "sample", "share": "0.5"})

	got := query(t, enter(t, o, "half", "postgres"),
		"SELECT count(*) BETWEEN 500 AND 1500, (SELECT convalidated FROM pg_constraint WHERE contype = 'f') FROM stays")
	if got[0] != "t|t" {
		t.Errorf("half of the rows, and a valid foreign key = %s, want t|t", got[0])
	}
}

func TestSampleReadsEachTableOnceForAnyNumberOfKeys(t *testing.T) {
	t.Parallel()
	p := newPrimary(t, `CREATE TABLE parents (id uuid PRIMARY KEY); CREATE TABLE children (parent uuid NOT NULL);
		INSERT INTO parents SELECT md5(i::text)::uuid FROM generate_series(1, 50000) i;
		INSERT INTO children TABLE parents; ALTER TABLE children ADD FOREIGN KEY (parent) REFERENCES parents`)
	p.growth = map[string]float64{"public.parents": 50000, "public.children": 50000}
	reads := 0
	p.before = func(context.Context) { reads++ }
	o := newOrchestrator(t, p, nil)
	build(t, o, "half", map[string]string{"fidelity": "sample", "share": "0.5"})

	got := query(t, enter(t, o, "half", "postgres"),
		"SELECT count(*) > 20000, count(*) = (SELECT count(*) FROM parents) FROM children")
	if reads != 2 || got[0] != "t|t" {
		t.Errorf("reads = %d, complete = %v; want 2 reads, and the child of each parent", reads, got)
	}
}

// capturing is a shadow that has all rows of a primary.
func capturing(t testing.TB, p *primary) *shadow.DB {
	t.Helper()
	dir, log := pgtest.Dir(t), slog.New(slog.DiscardHandler)
	store, err := shadow.Open(t.Context(), shadow.Options{Dir: dir, MemoryLimit: "1GB", Threads: 2, Log: log})
	if err != nil {
		t.Fatal(err)
	}

	source, err := capture.New(capture.Options{DSN: p.DSN("postgres", p.db), Spool: filepath.Join(dir, "spool")})
	if err != nil {
		t.Fatal(err)
	}
	in, err := ingest.New(ingest.Options{Name: "test", Source: source, Store: store, Watch: 200 * time.Millisecond, Log: log})
	if err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- in.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-done
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})

	select {
	case <-in.Ready():
	case <-within(t).Done():
		t.Fatal("the rows were not copied")
	}
	return store
}
