package seed

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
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
	db      *dataset.Session
	primary map[string]Storage // see Options.Storage
	schema  *dataset.Schema
	orders  map[*dataset.Table]Storage // of each table's best-ordered partition
	resets  []string                   // statements that restore the fillfactors
}

// newStorage adds fillfactors to the entries of the dump that create B-tree indexes.
func newStorage(db *dataset.Session, primary map[string]Storage, sh *dataset.Schema) *storage {
	s := &storage{db: db, primary: primary, schema: sh, orders: map[*dataset.Table]Storage{}}
	entries := map[string]int{}
	for i, e := range sh.Post {
		entries[e.Head()] = i
	}

	for _, name := range slices.Sorted(maps.Keys(primary)) {
		place := sh.Relations[name]
		if primary[name].Correlation > s.orders[place.Root].Correlation {
			s.orders[place.Root] = primary[name]
		}
		for _, x := range place.Indexes {
			if slices.ContainsFunc(x.Columns, place.IsExcluded) { // without statistics, its bloat is unknown
				continue
			}
			i, found := entries[place.Head(x)]
			bloat := primary[name].IndexBloat[x.Name]
			isPlainBTree := x.Method == "btree" && len(x.Options) == 0
			needsNoChange := bloat <= 0 || math.Abs(bloat-1) < 0.03
			if !found || place.Whole || !isPlainBTree || needsNoChange {
				continue
			}
			sh.Post[i].SQL = withFillfactor(sh.Post[i].SQL, x, fillfactor(defaultIndexFill/bloat))
			s.resets = append(s.resets, "ALTER INDEX IF EXISTS "+quote.Qualified(place.Name[0], x.Name))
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
			end = strings.Index(statement, " WHERE ")
			if strings.Count(statement, " WHERE ") != 1 {
				return entry
			}
		} else if strings.Contains(statement, " DEFERRABLE") {
			return entry
		}
		return strings.Replace(entry, statement,
			fmt.Sprintf("%s WITH (fillfactor = %d)%s", statement[:end], percent, statement[end:]), 1)
	}
	return entry
}

// order returns the column by which the primary's rows are physically ordered, or nil, and its correlation. Without
// statistics, that is an integer primary key.
func (s *storage) order(t *dataset.Table) (*dataset.Column, float64) {
	if k := t.PrimaryKey(); s.primary == nil && k != nil && k.IsInteger() {
		return k, 1
	}
	return t.Column(s.orders[t].Order), s.orders[t].Correlation
}

// orderColumns returns the columns by which a table's rows should be loaded, if any.
func (s *storage) orderColumns(t *dataset.Table) []string {
	c, _ := s.order(t)
	if c == nil {
		return nil
	}
	names := []string{c.Name}
	if len(t.Keys) > 0 {
		names = append(names, dataset.Filter(t.Keys[0].Columns, func(name string) bool { return name != c.Name })...)
	}
	return names
}

// sort restores the primary's physical row order, where the store could not provide it. Planner costs and the pages
// read by a range scan depend on it. If no unmasked column of a large table follows that order, the same seed can give other
// rows.
func (s *storage) sort(ctx context.Context) error {
	return s.db.RunParallel(ctx, len(s.schema.Tables), func(ctx context.Context, db *dataset.Session, i int) error {
		t := s.schema.Tables[i]
		c, wanted := s.order(t)
		if c == nil || t.Rows < SmallTable {
			return nil
		}

		query := quote.Fill(sqlFile("correlation"), quote.Fields{
			"table":   t,
			"column":  c,
			"percent": fmt.Sprintf("%f", min(100, 100*5000/float64(t.Rows))),
		})
		var found float64
		if err := db.Scan(ctx, query, &found); err != nil {
			return fmt.Errorf("read the order of %s: %w", t.Label(), err)
		}
		if found >= wanted-0.01 {
			return nil
		}

		db.Progress.Step("load", t.Label())
		if _, err := db.Rewrite(ctx, t, nil, " ORDER BY t."+c.Ident()+", "+t.KeyOrder(""),
			"its rows are not sorted"); err != nil {
			return fmt.Errorf("sort %s: %w", t.Label(), err)
		}
		return nil
	})
}

// spread leaves as much free space in each table's pages as on the primary. The same fillfactor applies to new rows.
func (s *storage) spread(ctx context.Context) error {
	return s.spreadTables(ctx, func(t *dataset.Table) bool { return !t.HasExcluded })
}

// spreadFilled is spread for the tables whose rows have their width only with their placeholders.
func (s *storage) spreadFilled(ctx context.Context) error {
	return s.spreadTables(ctx, func(t *dataset.Table) bool { return t.HasExcluded })
}

func (s *storage) spreadTables(ctx context.Context, chosen func(*dataset.Table) bool) error {
	names := dataset.Filter(slices.Sorted(maps.Keys(s.primary)), func(name string) bool {
		place := s.schema.Relations[name]
		hasFillfactor := slices.ContainsFunc(place.Options, func(o string) bool {
			return strings.HasPrefix(o, "fillfactor=")
		})
		return place.Root != nil && chosen(place.Root) && !place.Whole && s.primary[name].RowsPerPage > 0 && !hasFillfactor
	})

	changed := make([]bool, len(names))
	err := s.db.RunParallel(ctx, len(names), func(ctx context.Context, db *dataset.Session, i int) (err error) {
		changed[i], err = spreadRows(ctx, db, s.schema.Relations[names[i]], s.primary[names[i]].RowsPerPage)
		if err != nil {
			return fmt.Errorf("spread the rows of %s: %w", names[i], err)
		}
		return nil
	})
	for i, name := range names {
		if changed[i] {
			s.resets = append(s.resets, "ALTER TABLE IF EXISTS "+s.schema.Relations[name].Name.Sanitize())
		}
	}
	return err
}

// spreadRows rewrites a relation with a lower fillfactor if it has too many rows per page, and reports whether it did.
func spreadRows(ctx context.Context, db *dataset.Session, place dataset.Relation, wanted float64) (bool, error) {
	ident := place.Name.Sanitize()
	var density float64 // 0 for small tables, where the last page would skew it
	query := quote.Fill(`SELECT CASE WHEN pages >= 10 THEN (SELECT count(*) FROM ONLY {table}) / (pages - 0.5)
		ELSE 0 END FROM (SELECT pg_relation_size({name}) / current_setting('block_size')::float8 AS pages) s`,
		quote.Fields{"table": ident, "name": quote.Literal(ident)})
	if err := db.Scan(ctx, query, &density); err != nil || density < 1.1*wanted {
		return false, err
	}

	// Pages hold whole rows, so on average they stay half a row below the fillfactor.
	percent := fillfactor(100 * (wanted + 0.5) / (density + 0.5))
	if _, err := db.Admin.Exec(ctx, fmt.Sprintf("ALTER TABLE %s SET (fillfactor = %d)", ident, percent)); err != nil {
		return false, err
	}
	release, err := db.Space.Reserve(ctx, place.Root)
	if err != nil {
		return false, err
	}
	defer release()
	_, err = db.Admin.Exec(ctx, "VACUUM FULL "+ident)
	return true, err
}

// finish resets the fillfactors and creates dead rows with an UPDATE that is rolled back. It must run after the last
// VACUUM.
func (s *storage) finish(ctx context.Context) error {
	for _, sql := range s.resets {
		if _, err := s.db.Admin.Exec(ctx, sql+" RESET (fillfactor)"); err != nil {
			return fmt.Errorf("reset fillfactor: %w", err)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(s.primary)) {
		place := s.schema.Relations[name]
		share := s.primary[name].DeadShare
		if place.Root == nil || place.Whole || share < 0.01 {
			continue
		}
		c := dataset.Find(place.Root.Columns, place.Root.Updatable)
		if c == nil {
			continue
		}

		err := s.db.Runf(ctx, "BEGIN; UPDATE ONLY %s SET %s = %s WHERE hashtid(ctid) & 1023 < %.0f; ROLLBACK",
			place.Name.Sanitize(), c, c, 1024*share)
		if e := dataset.ServerError(err); e != nil {
			s.db.Report.Note(name, "has no dead rows: "+restore.Reason(e))
			err = s.db.Run(ctx, "ROLLBACK")
		}
		if err != nil {
			return fmt.Errorf("add dead rows to %s: %w", name, err)
		}

		// The planner would count the added pages as further live rows.
		_, err = s.db.Admin.Exec(ctx, `UPDATE pg_class SET relpages = pg_relation_size(oid) / current_setting('block_size')::int
			WHERE oid = `+quote.Literal(place.Name.Sanitize())+"::regclass")
		if err != nil {
			return fmt.Errorf("add dead rows to %s: %w", name, err)
		}
	}
	return nil
}
