package planonly

import (
	"context"
	_ "embed" // for go:embed
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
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
	Conn  *pgx.Conn // superuser connection to that database
	Files host.Files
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
		err = s.transaction(ctx, func(t *Trial) (err error) {
			if err = t.Install(ctx, to); err == nil {
				err = t.Tx.Commit(ctx)
			}
			if err == nil {
				old, t.created = t.old, nil
			}
			return err
		})
	}
	if err == nil { // the checkpoint flushes dirty buffers before the old files are removed
		err = restore.Exec(ctx, s.Conn.PgConn(), s.defaultsSQL(to.Settings), "CHECKPOINT")
	}
	if err == nil {
		err = s.Files.RemoveRelations(ctx, old)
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
	if err != nil {
		return err
	}
	if block != "8192" || segment != "1GB" {
		return fmt.Errorf("the server has block size %s and segment size %s, but 8192 and 1GB are required", block, segment)
	}
	return restore.Exec(ctx, s.Conn.PgConn(), "ALTER SYSTEM SET autovacuum = off", "SELECT pg_reload_conf()", "CHECKPOINT")
}

// defaultsSQL stores the primary's planner settings and the guard settings as database defaults.
func (s *Server) defaultsSQL(settings map[string]string) string {
	all := maps.Clone(sessionDefaults)
	maps.Copy(all, settings)
	alter := "ALTER DATABASE " + quote.Ident(s.Conn.Config().Database)
	return quote.Join(slices.Sorted(maps.Keys(all)), ";", func(name string) string {
		return alter + " SET " + quote.Ident(name) + " = " + quote.Literal(all[name])
	})
}

// size is a row for pg_class.
type size struct {
	Size
	OID    uint32 `json:"oid"`
	File   uint32 `json:"file"`
	levels int    // B-tree height; -1 leaves it unchanged
	from   *storage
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
	for i, s := range all {
		here[key{s.Schema, s.Table, s.Index, s.Toast}] = &all[i]
	}

	add := func(s *storage, z Size, levels int, list []Column) {
		if s == nil {
			return
		}
		sizes = append(sizes, size{Size: z, OID: s.OID, File: s.File, levels: levels, from: s})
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

// execWithRows runs statements whose parameter is a JSON array of rows.
func execWithRows(ctx context.Context, tx pgx.Tx, rows any, statements ...string) error {
	text, err := json.Marshal(rows)
	for i := 0; i < len(statements) && err == nil; i++ {
		_, err = tx.Exec(ctx, statements[i], string(text))
	}
	return err
}

// storeColumns stores column statistics. It looks up table columns by name, and index columns by position.
func storeColumns(ctx context.Context, tx pgx.Tx, columns []column) error {
	relations := make([]uint32, len(columns))
	for i, c := range columns {
		relations[i] = c.Relation
	}
	attributes, err := catalog.Attributes(ctx, tx, slices.Compact(relations))
	if err != nil {
		return err
	}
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
	return execWithRows(ctx, tx, columns, columnsSQL)
}
