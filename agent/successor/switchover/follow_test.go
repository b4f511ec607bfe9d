package switchover

import (
	"testing"

	"foreshadow/agent/postgres/conninfo"
)

func TestFormerPrimaryFindsTheSuccessorAtItsOldAddress(t *testing.T) {
	p := oldPrimary{j: &journal{}}
	p.j.Old.Listen, p.j.Old.Port = "db2", 5432
	for dsn, want := range map[string]string{
		"host=alias port=5432":           "alias",
		"host=db1,alias port=5433,5432":  "alias",
		"host=db1,db2,db3 port=5432":     "db2",
		"host=alias,next port=5432,6546": "alias",
	} {
		cfg, err := conninfo.Parse(dsn)
		if err != nil {
			t.Fatal(err)
		}
		if got := p.host(cfg); got != want {
			t.Errorf("%s: got %s, want %s", dsn, got, want)
		}
	}
}
