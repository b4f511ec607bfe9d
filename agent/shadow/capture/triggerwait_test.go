package capture

import (
	"strings"
	"testing"
	"time"

	"foreshadow/agent/postgres/pgtest"
	deployed "foreshadow/deploy/sql"
)

func TestTriggerWaitsOnceForManyTables(t *testing.T) {
	t.Parallel()
	pg := pgtest.Start(t)
	if pg.Version() < 15 {
		t.Skip("SKIPPED: publications may have unlogged tables before 15")
	}
	pg.Exec(t, "postgres", "CREATE TABLE other (id int); CREATE PUBLICATION foreshadow FOR TABLE other")
	run(t, pg.Conn(t, "postgres"), deployed.PublicationTrigger)
	script := ""
	for _, name := range strings.Fields("a b c d e f g h i j k l") {
		pg.Exec(t, "postgres", "CREATE TABLE "+name+" (id int PRIMARY KEY); ALTER PUBLICATION foreshadow ADD TABLE "+name)
		script += "ALTER TABLE " + name + " SET UNLOGGED; "
	}
	run(t, pg.Conn(t, "postgres"), "BEGIN; ALTER PUBLICATION foreshadow DROP TABLE other")
	began := time.Now()
	_, err := pg.Conn(t, "postgres").PgConn().Exec(t.Context(), script).ReadAll()
	if took := time.Since(began); err == nil || took > 5*time.Second { // each table waited for 0.8 s
		t.Errorf("the script took %s and ended with error %v, want an error within 5s", took, err)
	}
}
