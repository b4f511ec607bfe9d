package seed

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/lexer"
	"foreshadow/sql/quote"
)

// Storage describes how densely the primary stores a table or partition. Free space, dead rows and page splits make a
// production table and its indexes larger than after a restore.
type Storage struct {
	RowsPerPage float64            // 0 if unknown
	DeadShare   float64            // dead rows per live row
	Order       string             // the column best correlated with the physical row order, if any
	Correlation float64            // of that column
	IndexBloat  map[string]float64 // by index name: size relative to a newly built index
}

// storage reproduces the primary's bloat by lowering the fillfactors of tables and indexes during the build.
type storage struct {
	db     *session
	opts   Options
	shape  *shape
	report *Report
	resets []string // statements that restore the fillfactors
}

// newStorage adds fillfactors to the entries of the dump that create B-tree indexes.
func newStorage(db *session, o Options, sh *shape, report *Report) *storage {
	s := &storage{db: db, opts: o, shape: sh, report: report}
	entries := map[string]int{}
	for i, e := range sh.post {
		entries[e.Head()] = i
	}
	for _, name := range slices.Sorted(maps.Keys(o.Storage)) {
		place := sh.loads[name]
		for _, x := range place.indexes {
			if slices.ContainsFunc(x.Columns, place.isExcluded) { // without statistics, its bloat is unknown
				continue
			}
			i, found := entries[place.head(x)]
			bloat := o.Storage[name].IndexBloat[x.Name]
			if !found || place.whole || x.Method != "btree" || len(x.Options) > 0 || bloat <= 0 || math.Abs(bloat-1) < 0.03 {
				continue
			}
			sh.post[i].SQL = withFillfactor(sh.post[i].SQL, x, fillfactor(defaultIndexFill/bloat))
			s.resets = append(s.resets, "ALTER INDEX IF EXISTS "+quote.Qualified(place.name[0], x.Name))
		}
	}
	return s
}

const defaultIndexFill = 90

func fillfactor(percent float64) int { return int(math.Round(min(max(percent, 10), 100))) }

// withFillfactor adds a fillfactor to the first statement of an entry. It leaves the entry unchanged if the insertion
// point is ambiguous.
func withFillfactor(entry string, x catalog.Index, percent int) string {
	for _, statement := range lexer.Statements(entry) {
		end := len(strings.TrimRight(statement, "; \n"))
		if x.Predicate != "" {
			if end = strings.Index(statement, " WHERE "); strings.Count(statement, " WHERE ") != 1 {
				return entry
			}
		} else if strings.Contains(statement, " DEFERRABLE") {
			return entry
		}
		return strings.Replace(entry, statement, fmt.Sprintf("%s WITH (fillfactor = %d)%s", statement[:end], percent,
			statement[end:]), 1)
	}
	return entry
}

// sort restores the primary's physical row order, which the shadow does not keep. Planner costs and the pages read by a
// range scan depend on it. Without statistics, rows are sorted by an integer primary key.
func (g *grower) sort(ctx context.Context) error {
	orders := map[*table]Storage{}
	for _, name := range slices.Sorted(maps.Keys(g.opts.Storage)) {
		if s, t := g.opts.Storage[name], g.shape.loads[name].root; t != nil && s.Correlation > orders[t].Correlation {
			orders[t] = s
		}
	}

	for _, t := range g.shape.tables {
		c, wanted := t.column(orders[t].Order), orders[t].Correlation
		if k := t.primaryKey(); g.opts.Storage == nil && k != nil && integer(k) {
			c, wanted = k, 1
		}
		if c == nil || t.n < SmallTable {
			continue
		}

		var found float64
		if err := g.db.scan(ctx, &found, sqlFile("correlation"), t.from(), c.ident(),
			min(100, 100*5000/float64(t.n))); err != nil {
			return fmt.Errorf("read the order of %s: %w", t.label(), err)
		}
		if found >= wanted-0.01 {
			continue
		}
		g.progress.step("load", t.label())
		if _, err := g.rewrite(ctx, t, nil, " ORDER BY t."+c.ident()+", "+t.keyOrder(""),
			"its rows are not sorted"); err != nil {
			return fmt.Errorf("sort %s: %w", t.label(), err)
		}
	}
	return nil
}

// spread leaves as much free space in each table's pages as on the primary. The same fillfactor applies to new rows.
func (s *storage) spread(ctx context.Context) error {
	return s.spreadTables(ctx, func(t *table) bool { return t.placeholders == nil })
}

// spreadFilled is spread for the tables whose rows have their width only after fillExcluded.
func (s *storage) spreadFilled(ctx context.Context) error {
	return s.spreadTables(ctx, func(t *table) bool { return t.placeholders != nil })
}

func (s *storage) spreadTables(ctx context.Context, chosen func(*table) bool) error {
	for _, name := range slices.Sorted(maps.Keys(s.opts.Storage)) {
		place, wanted := s.shape.loads[name], s.opts.Storage[name].RowsPerPage
		if place.root == nil || !chosen(place.root) || place.whole || wanted <= 0 ||
			slices.ContainsFunc(place.options, func(o string) bool { return strings.HasPrefix(o, "fillfactor=") }) {
			continue
		}

		var density float64 // 0 for small tables, where the last page would skew it
		ident := place.name.Sanitize()
		if err := s.db.scan(ctx, &density, `SELECT CASE WHEN pages >= 10 THEN (SELECT count(*) FROM ONLY %s) / (pages - 0.5)
			ELSE 0 END FROM (SELECT pg_relation_size(%s) / current_setting('block_size')::float8 AS pages) s`,
			ident, quote.Literal(ident)); err != nil {
			return fmt.Errorf("read the density of %s: %w", name, err)
		}
		if density < 1.1*wanted {
			continue
		}

		// Pages hold whole rows, so on average they stay half a row below the fillfactor.
		percent := fillfactor(100 * (wanted + 0.5) / (density + 0.5))
		for _, sql := range []string{fmt.Sprintf("ALTER TABLE %s SET (fillfactor = %d)", ident, percent), "VACUUM FULL " + ident} {
			if _, err := s.db.admin.Exec(ctx, sql); err != nil {
				return fmt.Errorf("spread the rows of %s: %w", name, err)
			}
		}
		s.resets = append(s.resets, "ALTER TABLE "+ident)
	}
	return nil
}

// finish resets the fillfactors and creates dead rows with an UPDATE that is rolled back. It must run after the last
// VACUUM.
func (s *storage) finish(ctx context.Context) error {
	for _, sql := range s.resets {
		if _, err := s.db.admin.Exec(ctx, sql+" RESET (fillfactor)"); err != nil {
			return fmt.Errorf("reset fillfactor: %w", err)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(s.opts.Storage)) {
		place, share := s.shape.loads[name], s.opts.Storage[name].DeadShare
		if place.root == nil || place.whole || share < 0.01 {
			continue
		}
		c := find(place.root.columns, place.root.updatable)
		if c == nil {
			continue
		}

		err := s.db.execf(ctx, "BEGIN; UPDATE ONLY %s SET %s = %[2]s WHERE hashtid(ctid) & 1023 < %.0f; ROLLBACK",
			place.name.Sanitize(), c.ident(), 1024*share)
		if e := serverError(err); e != nil {
			s.report.Note(name, "has no dead rows: "+restore.Reason(e))
			err = s.db.exec(ctx, "ROLLBACK")
		}
		if err == nil { // the planner would count the added pages as further live rows
			_, err = s.db.admin.Exec(ctx, `UPDATE pg_class SET relpages = pg_relation_size(oid) / current_setting('block_size')::int
				WHERE oid = `+quote.Literal(place.name.Sanitize())+"::regclass")
		}
		if err != nil {
			return fmt.Errorf("add dead rows to %s: %w", name, err)
		}
	}
	return nil
}
