package ingest

import (
	"fmt"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/sql/history"
)

func TestOnlyDistinctColumnsSkipDictionaryCompression(t *testing.T) {
	t.Parallel()
	pg, dir := pgtest.Start(t, "autovacuum=off"), t.TempDir()
	pg.Exec(t, "postgres", `CREATE TABLE notes (id int PRIMARY KEY, state text, token text);
		INSERT INTO notes SELECT g, md5((g % 3)::text), md5(g::text) FROM generate_series(1, 11000) g; ANALYZE notes;
		UPDATE notes SET token = state`)
	run(t, pg, dir).stop() // closing the file compresses the rows
	a := run(t, pg, dir)
	a.awaitEqual("notes")
	rows, err := a.store.Query(t.Context(), history.Query{SQL: fmt.Sprintf(`SELECT string_agg(DISTINCT column_name ||
		' ' || compression, ', ' ORDER BY column_name || ' ' || compression) FROM pragma_storage_info('b%d_1')
		WHERE segment_type = 'VARCHAR'`, a.oid("notes"))})
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()

	b, err := rows.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(b.Columns[0].Bytes[0]), "c1 Dictionary, c2 FSST"; got != want {
		t.Errorf("the text columns are compressed as %q, want %q", got, want)
	}
}
