package successor

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/pace/pacetest"
)

func TestSkipsDatabasesThatRefuseTheAgent(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, name := range []string{"closed", "full", "last"} {
		s.pg.CreateDatabase(t, name)
	}
	s.pg.Exec(t, "postgres", "REVOKE CONNECT ON DATABASE closed FROM PUBLIC")
	s.pg.Exec(t, "postgres", "ALTER DATABASE \"full\" CONNECTION LIMIT 0")
	k, _ := s.open(t)
	var visited []string
	if err := k.source.eachDatabase(t.Context(), func(name string, _ *pgx.Conn) error {
		visited = append(visited, name)
		return nil
	}); err != nil || !slices.Equal(visited, []string{"last", "postgres", "shop"}) {
		t.Errorf("visited %v: %v, want last, postgres and shop", visited, err)
	}
}

func TestFailedRebuildsBackOff(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	begun := time.Now()
	s.o.Now = func() time.Time { return begun }
	k, _ := s.open(t)
	next, err := k.registry.newSuccessor(record{State: Building, Built: true, Config: Config{Name: "next"}}) // of no primary
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []time.Duration{5 * time.Second, 10 * time.Second, 20 * time.Second} {
		next.done = make(chan struct{})
		if err := k.construct(t.Context(), next); err == nil || next.retryAt.Sub(begun) != want {
			t.Errorf("a pause of %s, want %s: %v", next.retryAt.Sub(begun), want, err)
		}
	}
}

func TestPrewarmingSkipsLockedTables(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	k, _ := s.open(t)
	s.pg.Exec(t, "shop", "CREATE TABLE locked AS SELECT * FROM orders; SELECT count(*) FROM locked; SELECT count(*) FROM orders")
	file := s.pg.Query(t, "shop", "SELECT pg_relation_filenode('orders')::text")[0][0]
	tx, err := s.pg.Conn(t, "shop").Begin(t.Context())
	if err == nil {
		_, err = tx.Exec(t.Context(), "LOCK TABLE locked")
	}
	if err != nil {
		t.Fatal(err)
	}

	c := Config{}
	c.Machine.Prewarm, c.Machine.Settings = true, map[string]string{"shared_buffers": "1GB"}
	within, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	pacetest.Eventually(t, "the statistics list the unlocked table", func() bool {
		hot, err := k.source.hot(within, c)
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(hot, func(p pages) bool { return fmt.Sprint(p.file) == file })
	})
}
