package capture

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
)

//go:embed catalog.sql
var catalogTemplate string

var catalogSQL = catalog.ExpandWithheld(catalogTemplate, "p.pubname = ANY ($2::text[])")

// WithheldReason explains why a table with Withheld is not captured.
// Materialized views on such a table are withheld too. A table that leaves the publication is published again in full,
// as when its entry is replaced in two transactions, or a listed column is dropped with CASCADE.
const WithheldReason = "a column list or row filter in the agent's publication withholds some of its data"

// Table is the catalog's description of a table or materialized view.
type Table struct {
	Relation    change.Relation
	Rows        int64    // the planner's estimate
	Readable    bool     // the role may SELECT from it, and it is not withheld, excluded or stored by an extension
	Withheld    bool     // see WithheldReason
	Parents     []uint32 // its ancestors: partitioned tables and inheritance parents
	Logged      bool     // it is neither unlogged nor a materialized view
	Populated   bool     // false for a materialized view WITH NO DATA
	view        bool
	sqlName     string // current name, quoted; Relation may come from an older snapshot
	rawTypes    []uint32
	hasIdentity bool   // PostgreSQL can publish its updates and deletes
	partialKey  bool   // some key columns are generated, and so are not streamed
	storedBy    string // the extension whose storage logical decoding does not cover, or ""

	Excluded        string   // why source.exclude keeps it from being captured, or ""
	ExcludedColumns []string // the columns that Relation lacks because of source.exclude
}

// HasIdentity reports whether the table has a usable replica identity. Without one, published updates and deletes fail.
func (t *Table) HasIdentity() bool { return t.hasIdentity }

// UnreadableReason explains why a table that is not excluded lacks Readable.
func (t *Table) UnreadableReason() string {
	switch {
	case t.Withheld:
		return WithheldReason
	case t.storedBy != "":
		return t.storedBy + " can store its rows where logical replication does not see them"
	}
	return "no SELECT privilege"
}

// SQLName returns the table's name, quoted and qualified as needed.
func (t *Table) SQLName() string { return t.sqlName }

func quotedName(r *change.Relation) string { return quote.Qualified(r.Schema, r.Name) }

// Catalog holds the database's permanent tables in one snapshot. All commits that it shows are before LSN. The previous
// catalog was still current at UnchangedLSN and UnchangedTime, which are zero if unknown.
type Catalog struct {
	Bounds
	Tables        []Table
	Unlogged      []Table           // materialized views and unlogged tables, whose changes are not in WAL
	Partitioned   []change.Relation // OIDs and names of partitioned tables
	Labels        change.Labels
	UnchangedLSN  history.LSN
	UnchangedTime time.Time
	Inherits      map[uint32]string // see Inheritance.Fingerprints
}

func (s *Source) Catalog(ctx context.Context) (cat Catalog, err error) {
	err = s.sessions.retry(ctx, "foreshadow catalog", func(ctx context.Context, c *pgx.Conn) error {
		cat, err = s.readCatalog(ctx, c)
		return err
	})
	return cat, err
}

// readCatalog sends all queries in one batch, so that a slow agent does not prolong the snapshot on the primary.
func (s *Source) readCatalog(ctx context.Context, c *pgx.Conn) (cat Catalog, err error) {
	var b pgx.Batch
	b.Queue("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
	b.Queue(boundsSQL).QueryRow(func(row pgx.Row) error { return s.positions.scanBounds(row, &cat.Bounds) })
	b.Queue(catalogSQL, nil, s.o.publications()).Query(func(rows pgx.Rows) error {
		all, err := scanTables(rows)
		for _, t := range all {
			if t.Logged {
				cat.Tables = append(cat.Tables, t)
			} else {
				cat.Unlogged = append(cat.Unlogged, t)
			}
		}
		return err
	})

	b.Queue("SELECT c.oid::int8, n.nspname::text, c.relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = " +
		"c.relnamespace WHERE c.relkind = 'p' AND c.relpersistence <> 't'").Query(func(rows pgx.Rows) error {
		cat.Partitioned, err = pgx.AppendRows(cat.Partitioned, rows, func(row pgx.CollectableRow) (rel change.Relation, err error) {
			err = row.Scan(&rel.OID, &rel.Schema, &rel.Name)
			return rel, err
		})
		return err
	})
	b.Queue(fmt.Sprintf(inheritanceSQL, "true")).Query(func(rows pgx.Rows) error {
		cat.Inherits, err = textByOID(rows, nil)
		return err
	})

	b.Queue(fmt.Sprintf(labelsSQL, SetPrintingPath)).Query(func(rows pgx.Rows) error { cat.Labels, err = scanLabels(rows); return err })
	var after Bounds // object names resolve in the latest catalog, not in the snapshot
	b.Queue(boundsSQL).QueryRow(func(row pgx.Row) error { return s.positions.scanBounds(row, &after) })
	b.Queue("COMMIT")
	if err := c.SendBatch(ctx, &b).Close(); err != nil {
		return cat, fmt.Errorf("read catalog: %w", err)
	}
	cat.LSN, cat.Labels.LSN = streamEnd(cat.LSN), after.LSN
	err = s.excludeFromCatalog(ctx, c, &cat)
	return cat, err
}

// readTables returns the definitions of tables, without their excluded columns.
func (s *Source) readTables(ctx context.Context, c *pgx.Conn, oids []uint32) ([]Table, error) {
	tables, err := s.queryTables(ctx, c, oids)
	if err != nil {
		return nil, err
	}

	if slices.ContainsFunc(tables, s.needsMatching) {
		if err := s.matchRules(ctx, c, tables); err != nil {
			return nil, err
		}
		// A table that was dropped in the meantime has matched no rule.
		if tables, err = s.queryTables(ctx, c, oids); err != nil {
			return nil, err
		}
	}
	s.applyExclusions(tables)
	return tables, nil
}

func (s *Source) queryTables(ctx context.Context, c *pgx.Conn, oids []uint32) ([]Table, error) {
	rows, err := c.Query(ctx, catalogSQL, oids, s.o.publications())
	if err != nil {
		return nil, fmt.Errorf("read catalog: %w", err)
	}
	return scanTables(rows)
}

func (s *Source) readTable(ctx context.Context, c *pgx.Conn, oid uint32) (*Table, error) {
	all, err := s.readTables(ctx, c, []uint32{oid})
	if len(all) == 0 || err != nil {
		return nil, err
	}
	return &all[0], nil
}

// scanTables reads the result of catalogSQL, which has one row for each column.
func scanTables(rows pgx.Rows) (all []Table, err error) {
	defer rows.Close()
	for rows.Next() {
		var t Table
		var trace change.Trace
		var col change.Column
		var identity string
		var changed, raw uint32
		rel := &t.Relation
		if err := rows.Scan(&rel.OID, &trace.File, &trace.Width, &rel.Schema, &rel.Name, &t.sqlName, &identity,
			&col.AttNum, &changed, &col.Name, &raw, &col.TypeOID, &col.TypMod, &col.TypeName, &col.Key, &t.partialKey,
			&t.hasIdentity, &col.Missing, &col.Rewrite, &t.Rows, &t.Readable, &t.Parents, &t.Logged, &t.view,
			&t.Populated, &rel.Generated, &t.Withheld, &rel.KeyConstraint, &t.storedBy); err != nil {
			return nil, fmt.Errorf("read catalog: %w", err)
		}

		if n := len(all); n == 0 || all[n-1].Relation.OID != rel.OID {
			trace.Changed = map[int16]uint32{}
			rel.Identity, rel.Trace = change.Identity(identity[0]), &trace
			t.Readable = t.Readable && !t.Withheld && t.storedBy == ""
			all = append(all, t)
		}
		if col.AttNum != 0 { // the table has columns
			last := &all[len(all)-1]
			last.rawTypes = append(last.rawTypes, raw)
			last.Relation.Trace.Changed[col.AttNum] = changed
			last.Relation.Columns = append(last.Relation.Columns, col)
		}
	}
	return all, rows.Err()
}

//go:embed labels.sql
var labelsSQL string

func scanLabels(rows pgx.Rows) (change.Labels, error) {
	l := change.Labels{Texts: map[uint32]map[uint32]string{}, Made: map[uint32]change.ContainerType{},
		Written: map[uint32]uint32{}}
	var typ, value uint32
	var text string
	var parts []uint32
	var atts []int16
	_, err := pgx.ForEachRow(rows, []any{&typ, &value, &text, &parts, &atts}, func() error {
		switch {
		case typ == 0:
			l.Made[value] = change.ContainerType{Kind: text[0], Of: parts, Atts: atts}
			return nil
		case l.Texts[typ] == nil:
			l.Texts[typ] = map[uint32]string{}
		}
		l.Texts[typ][value] = text
		if len(parts) > 0 {
			l.Written[value] = parts[0]
		}
		return nil
	})
	return l, err
}

// positionSQL runs as a separate statement, so that the snapshot of the next statement is later than the LSN.
const positionSQL = "SELECT pg_catalog.pg_current_wal_insert_lsn()::text"

//go:embed inheritance.sql
var inheritanceSQL string

// Inheritance describes the partitions and child tables after all commits before LSN. Fingerprints holds a hash of the
// descendants of each parent.
type Inheritance struct {
	Fingerprints map[uint32]string
	LSN          history.LSN
}

func (s *Source) Inheritance(ctx context.Context, oids []uint32) (i Inheritance, err error) {
	list := quote.List(oids, func(oid uint32) string { return fmt.Sprint(oid) })
	var at string
	var b pgx.Batch
	b.Queue(positionSQL).QueryRow(func(row pgx.Row) error { return row.Scan(&at) })
	b.Queue(fmt.Sprintf(inheritanceSQL, "inhparent IN ("+list+")")).Query(func(rows pgx.Rows) error {
		i.Fingerprints, err = textByOID(rows, nil)
		return err
	})
	err = s.sessions.with(ctx, func(c *pgx.Conn) error {
		if err := c.SendBatch(ctx, &b).Close(); err != nil {
			return fmt.Errorf("read pg_inherits: %w", err)
		}
		i.LSN, err = s.positions.parseInsert(at)
		return err
	})
	return i, err
}

//go:embed counters.sql
var countersSQL string

// Counters returns a string per table that changes after any update or delete. It reads statistics, not rows.
func (s *Source) Counters(ctx context.Context, oids []uint32) (counters map[uint32]string, err error) {
	err = s.sessions.with(ctx, func(c *pgx.Conn) error {
		if counters, err = textByOID(c.Query(ctx, countersSQL, oids)); err != nil {
			return fmt.Errorf("read table statistics: %w", err)
		}
		return nil
	})
	return counters, err
}

func textByOID(rows pgx.Rows, err error) (map[uint32]string, error) {
	if err != nil {
		return nil, err
	}
	texts := map[uint32]string{}
	var oid uint32
	var text string
	_, err = pgx.ForEachRow(rows, []any{&oid, &text}, func() error { texts[oid] = text; return nil })
	return texts, err
}
