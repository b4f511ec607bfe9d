package ingest

import (
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/shadow"
)

func TestTablesWhoseFunctionsNeedSearchPathAreCaptured(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	pg.Exec(t, "postgres", pgtest.Unplannable)
	onePage := Options{Part: 8192} // no table counts as small
	a := launchAs(t, pg, pg.DSN("postgres", "postgres"), shadow.Options{Dir: t.TempDir()}, onePage)
	a.ready()
	if got := a.in.Status().LeftOut; got != "" {
		t.Fatalf("LeftOut = %q, want none", got)
	}

	pg.Exec(t, "postgres", "UPDATE indexed SET v = 'new' WHERE id = 1")
	for _, name := range []string{"indexed", "analyzed", "checked"} {
		a.awaitEqual(name)
	}
}
