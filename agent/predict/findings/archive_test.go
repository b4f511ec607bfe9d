package findings

import (
	"fmt"
	"slices"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	deploysql "foreshadow/deploy/sql"
)

// These do nothing before PostgreSQL 17.
const (
	fromTimeout      = " FROM pg_settings WHERE name = 'transaction_timeout'"
	setTimeout       = "SELECT set_config(name, '1h', false)" + fromTimeout + ";\n"
	requireNoTimeout = "\nDO $$BEGIN ASSERT NOT EXISTS (SELECT" + fromTimeout + " AND setting <> '0'), 'a timeout is set'; END$$"
)

func TestPartitioningKeepsReplicaIdentityAndPublication(t *testing.T) {
	t.Parallel()
	cases := tableCases()
	i := slices.IndexFunc(cases, func(c fixCase) bool { return c.name == "partitioning" })
	r := &fixRun{Server: pgtest.Start(t), fixCase: cases[i]}
	r.Exec(t, primary, deploysql.PublicationTrigger+"CREATE PUBLICATION foreshadow")

	for identity, want := range map[string]string{"FULL": "[[f 1]]", "USING INDEX t_pkey": "[[d 1]]"} {
		r.Exec(t, primary, `DROP TABLE IF EXISTS t; CREATE TABLE t (id int PRIMARY KEY, at date);
			ALTER PUBLICATION foreshadow ADD TABLE t; ALTER TABLE t REPLICA IDENTITY `+identity)
		err := r.run(t, setTimeout+r.find(t).Fix+requireNoTimeout)

		got := fmt.Sprint(r.Query(t, primary, `SELECT relreplident::text, count(pubname) FROM pg_partition_tree('t')
			JOIN pg_class ON oid = relid LEFT JOIN foreshadow.published USING (oid) GROUP BY 1`))
		if err != nil || got != want {
			t.Errorf("%s: identities and published tables = %s, %v, want %s", identity, got, err, want)
		}
	}
}
