package planonly

import (
	"context"
	_ "embed" // for go:embed
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/sql/quote"
)

var (
	//go:embed sql/storage.sql
	storageSQL string
	//go:embed sql/sizes.sql
	sizesSQL string
	//go:embed sql/columns.sql
	columnsSQL string
)

// Server is an agent-owned server whose database has the primary's schema and no rows.
type Server struct {
	Conn *pgx.Conn // superuser connection to that database
	Dir  string    // the data directory
	// SearchPath is the search_path for statements, in SET syntax. Empty means "$user", public.
	SearchPath string
}

// Notice is sent to clients when they connect. The server cannot send it itself before PostgreSQL 17.
const Notice = "this instance has no rows: EXPLAIN shows the plans of its time, other statements find nothing"

// sessionDefaults holds the defaults for all sessions. EXPLAIN of a write still works in a read-only transaction. The
// timeout ends scans of the sparse files, which could read a terabyte of zeros.
var sessionDefaults = map[string]string{"default_transaction_read_only": "on", "statement_timeout": "30s"}

// Apply permanently installs relation sizes and statistics. It may be called again while no other session uses the
// database. Tables that the server lacks are skipped, and existing rows are lost.
//
// Apply turns autovacuum off and makes sessions read-only by default. A later VACUUM, ANALYZE or table rewrite would
// record the table as empty until the next Apply.
func (s *Server) Apply(ctx context.Context, to Statistics) error {
	var old []string
	err := s.Prepare(ctx)
	if err == nil {
		err = s.transaction(ctx, func(t *Trial) error {
			err := t.Install(ctx, to)
			if err == nil {
				err = t.Tx.Commit(ctx)
			}
			if err == nil {
				old, t.created = t.old, nil
			}
			return err
		})
	}
	if err == nil {
		err = s.configure(ctx, to.Settings)
	}
	if err == nil { // flush dirty buffers before removing the old files
		_, err = s.Conn.Exec(ctx, "CHECKPOINT")
	}
	for _, path := range old {
		if err == nil {
			err = remove(s.Dir, path)
		}
	}
	if err != nil {
		return fmt.Errorf("apply statistics: %w", err)
	}
	return nil
}

// Prepare flushes the index metapages to disk and disables autovacuum, so that nothing else changes the files. It
// must precede Try.
func (s *Server) Prepare(ctx context.Context) error {
	var block, segment string
	err := s.Conn.QueryRow(ctx, "SELECT current_setting('block_size'), current_setting('segment_size')").
		Scan(&block, &segment)
	if err == nil && (block != "8192" || segment != "1GB") {
		return fmt.Errorf("the server has block size %s and segment size %s, but 8192 and 1GB are required", block, segment)
	}
	for _, sql := range []string{"ALTER SYSTEM SET autovacuum = off", "SELECT pg_reload_conf()", "CHECKPOINT"} {
		if err == nil {
			_, err = s.Conn.Exec(ctx, sql)
		}
	}
	return err
}

// configure stores the primary's planner settings and the guard settings as database defaults.
func (s *Server) configure(ctx context.Context, settings map[string]string) error {
	all := maps.Clone(sessionDefaults)
	maps.Copy(all, settings)
	database := quote.Ident(s.Conn.Config().Database)
	var sql strings.Builder
	for _, name := range slices.Sorted(maps.Keys(all)) {
		fmt.Fprintf(&sql, "ALTER DATABASE %s SET %s = %s;", database, quote.Ident(name), quote.Literal(all[name]))
	}
	_, err := s.Conn.Exec(ctx, sql.String())
	return err
}

// size is a row for pg_class.
type size struct {
	OID        uint32  `json:"oid"`
	File       uint32  `json:"file"`
	Pages      int64   `json:"pages"`
	Rows       float64 `json:"rows"`
	AllVisible int64   `json:"all_visible"`
	levels     int     // B-tree height; -1 leaves it unchanged
	from       *storage
}

// column is a row for pg_statistic.
type column struct {
	Relation uint32 `json:"relation"`
	Column
	Attribute *catalog.Attribute `json:"attribute"` // nil if this server lacks the column
}

func match(all []storage, to Statistics) (sizes []size, columns []column) {
	type key struct {
		schema, table, index string
		toast                bool
	}
	sizes, columns = []size{}, []column{} // not null in JSON
	here := map[key]*storage{}
	for i := range all {
		s := &all[i]
		here[key{s.Schema, s.Table, s.Index, s.Toast}] = s
	}
	add := func(s *storage, z Size, levels int, list []Column) {
		if s == nil {
			return
		}
		sizes = append(sizes, size{OID: s.OID, File: s.File, Pages: z.Pages, Rows: z.Rows, AllVisible: z.AllVisible,
			levels: levels, from: s})
		for _, c := range list {
			columns = append(columns, column{Relation: s.OID, Column: c})
		}
	}
	for _, t := range to.Tables {
		add(here[key{t.Schema, t.Name, "", false}], t.Size, -1, t.Columns)
		if t.ToastPages > 0 {
			add(here[key{t.Schema, t.Name, "", true}], Size{Pages: t.ToastPages}, -1, nil)
		}
		for _, x := range t.Indexes {
			levels := height(x.Size.Pages, t.keyWidth(&x))
			add(here[key{t.Schema, t.Name, x.Name, false}], x.Size, levels, x.Expressions)
		}
	}
	return sizes, columns
}

func store(ctx context.Context, tx pgx.Tx, sizes []size, columns []column) error {
	if err := findAttributes(ctx, tx, columns); err != nil {
		return err
	}
	for _, step := range []struct {
		sql  string
		rows any
	}{
		{sizesSQL, sizes},
		{"DELETE FROM pg_statistic WHERE starelid IN (SELECT oid FROM json_to_recordset($1) r(oid oid))", sizes},
		{columnsSQL, columns},
	} {
		rows, err := json.Marshal(step.rows)
		if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, step.sql, string(rows)); err != nil {
			return err
		}
	}
	return nil
}

// findAttributes looks up table columns by name, and index columns by position.
func findAttributes(ctx context.Context, tx pgx.Tx, columns []column) error {
	relations := make([]uint32, len(columns))
	for i, c := range columns {
		relations[i] = c.Relation
	}
	attributes, err := catalog.Attributes(ctx, tx, slices.Compact(relations))
	of := map[uint32][]*catalog.Attribute{}
	for i, a := range attributes {
		of[a.Relation] = append(of[a.Relation], &attributes[i])
	}
	for i, c := range columns {
		for _, a := range of[c.Relation] {
			if a.Number == c.Number || c.Number == 0 && a.Name == c.Name {
				columns[i].Attribute = a
			}
		}
	}
	return err
}
