package mirror

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/sql/quote"
)

// Scripts may refer to invalid indexes and tablespaces, which the dump omits.

var (
	//go:embed invalid.sql
	invalidSQL string
	//go:embed placed.sql
	placedSQL string
)

type invalidIndex struct {
	Name, Schema, OID, File, Definition string
	Ready                               bool
}

type placed struct{ Name, Schema, Tablespace string }

// addUndumped appends entries for invalid indexes and tablespaces to a dump of the given tables (nil = all).
func addUndumped(ctx context.Context, conn *pgx.Conn, dump string, tables []string) (string, error) {
	var invalid []invalidIndex
	var all []placed
	if err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL search_path = ''"); err != nil { // makes definitions schema-qualified
			return err
		}
		rows, err := tx.Query(ctx, invalidSQL, tables)
		if err == nil {
			invalid, err = pgx.CollectRows(rows, pgx.RowToStructByPos[invalidIndex])
		}
		if err != nil {
			return err
		}
		if rows, err = tx.Query(ctx, placedSQL, tables); err == nil {
			all, err = pgx.CollectRows(rows, pgx.RowToStructByPos[placed])
		}
		return err
	}); err != nil {
		return "", fmt.Errorf("read invalid indexes and tablespaces: %w", err)
	}
	var b strings.Builder
	b.WriteString(dump)
	for _, i := range invalid {
		writeEntryHeader(&b, i.Name, "INDEX", i.Schema)
		for _, set := range []struct{ told, function, value string }{
			{"set_next_heap_pg_class_oid(", "set_next_index_pg_class_oid", i.OID},
			{"set_next_heap_relfilenode(", "set_next_index_relfilenode", i.File}, // since version 15
		} {
			if strings.Contains(dump, "binary_upgrade_"+set.told) {
				fmt.Fprintf(&b, "SELECT pg_catalog.binary_upgrade_%s('%s'::pg_catalog.oid);\n", set.function, set.value)
			}
		}
		fmt.Fprintf(&b, "%s;\nUPDATE pg_catalog.pg_index SET indisvalid = false, indisready = %t\n"+
			"WHERE indexrelid = %s::pg_catalog.regclass;\n\n", i.Definition, i.Ready, quote.Literal(quote.Qualified(i.Schema, i.Name)))
	}
	for _, p := range all { // an old server version may have failed to create the tablespace
		writeEntryHeader(&b, p.Name, "TABLESPACE", p.Schema)
		body := fmt.Sprintf("BEGIN IF EXISTS (SELECT FROM pg_catalog.pg_tablespace WHERE spcname = %s) THEN "+
			"ALTER TABLE %s SET TABLESPACE %s; END IF; END", quote.Literal(p.Tablespace), quote.Qualified(p.Schema, p.Name),
			quote.Ident(p.Tablespace))
		fmt.Fprintf(&b, "DO %s;\n\n", quote.Literal(body))
	}
	return b.String(), nil
}

// writeEntryHeader writes the header of a dump entry.
func writeEntryHeader(b *strings.Builder, name, kind, schema string) {
	line := strings.NewReplacer("\n", " ", "\r", " ")
	fmt.Fprintf(b, "--\n-- Name: %s; Type: %s; Schema: %s; Owner: -\n--\n\n", line.Replace(name), kind, line.Replace(schema))
}
