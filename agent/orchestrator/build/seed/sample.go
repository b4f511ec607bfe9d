package seed

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

// Sampler is implemented by a Store that can return a subset of a table's rows.
type Sampler interface {
	Count(ctx context.Context, oid uint32, asOf history.LSN) (int64, error)
	Subset(ctx context.Context, oid uint32, asOf history.LSN, p history.Subset) (result.Rows, error)
}

// SmallTable is the row count up to which a sample includes the whole table.
const SmallTable = 1000

// keyBatchSize limits the keys per store request, to bound memory use.
const keyBatchSize = 100_000

// loadSample loads a referentially consistent sample of the source. A table without a sampled parent is sampled at the
// requested share; other tables get the children of the sampled parents. Any other referenced rows are then loaded
// without their children, so that the sample stays close to its share.
func (l *loader) loadSample(ctx context.Context) error {
	store, ok := l.opts.Store.(Sampler)
	if !ok {
		return sqlerr.New(sqlerr.FeatureNotSupported, "samples are not supported for this source")
	}

	relations := map[*table][]relation{}
	if err := l.eachRelation(ctx, func(r relation) error {
		n, err := store.Count(ctx, r.OID, l.opts.LSN)
		r.place.root.total += n
		relations[r.place.root] = append(relations[r.place.root], r)
		return loadError(r.Schema+"."+r.Name, err)
	}); err != nil {
		return err
	}

	keys, err := l.opts.Server.ConnectToFill(ctx, l.opts.Database)
	if err != nil {
		return err
	}
	defer keys.Close(context.WithoutCancel(ctx))
	if _, err := keys.Exec(ctx, textSettings); err != nil {
		return err
	}
	s := sample{l, keys, store, relations}
	for _, t := range l.shape.tables {
		t.sampled = t.total > SmallTable && !t.configuration && !l.shape.hasCitextReference(t)
	}

	for _, t := range l.shape.parentsFirst() {
		if err := s.loadTable(ctx, t); err != nil {
			return loadError(t.label(), err)
		}
		if t.chosenXID, err = s.db.nextXID(ctx); err != nil {
			return err
		}
		if err := s.addAncestors(ctx, t); err != nil {
			return fmt.Errorf("load ancestors in %s: %w", t.label(), err)
		}
		t.chosen = t.source
	}

	if err := s.complete(ctx); err != nil {
		return err
	}
	return s.countParents(ctx)
}

// hasCitextReference reports whether a foreign key refers to a citext column of t. The store compares keys
// case-sensitively and would miss such parents.
func (sh *shape) hasCitextReference(t *table) bool {
	for _, f := range sh.referencesTo(t) {
		if slices.ContainsFunc(t.columns, func(c *column) bool {
			return c.baseName == "citext" && slices.Contains(f.refColumns, c.name)
		}) {
			return true
		}
	}
	return false
}

// textSettings selects the output formats in which the store expects keys.
const textSettings = `SET TimeZone = 'UTC'; SET DateStyle = 'ISO'; SET IntervalStyle = 'postgres'; 
	SET bytea_output = 'hex'; SET extra_float_digits = 1; SET enable_nestloop = off`

type sample struct {
	*loader
	keys      *pgx.Conn // reads keys while rows are copied on another connection
	store     Sampler
	relations map[*table][]relation
}

func (s sample) loadTable(ctx context.Context, t *table) error {
	owner := t.owner()
	t.loaded, t.chosenBy = true, owner
	for _, r := range s.relations[t] {
		if !t.sampled {
			if err := s.loadOne(ctx, r); err != nil {
				return err
			}
			continue
		}

		part := history.Subset{Share: s.opts.Share, Seed: s.opts.RandomSeed}
		if len(t.keys) > 0 {
			part.Columns = t.keys[0].columns
		}
		if owner != nil {
			part.Null = filter(owner.columns, func(name string) bool { return !t.column(name).notNull })
			if len(part.Null) == 0 {
				continue
			}
		}
		if err := s.loadPart(ctx, r, part); err != nil {
			return err
		}
	}

	if owner == nil {
		return nil
	}
	return s.loadKeys(ctx, t, owner.columns, fmt.Sprintf(
		"SELECT key FROM (SELECT %s AS key FROM %s p WHERE p.xmin::text::bigint < %d) k "+
			"WHERE array_position(key, NULL) IS NULL",
		texts("p", owner.refColumns), owner.parent.from(), owner.parent.chosenXID))
}

// owner returns the reference through which a table is sampled: the one to its largest parent that is already sampled.
func (t *table) owner() *foreignKey {
	var best *foreignKey
	for _, f := range t.fks {
		if f.parent != t && f.parent.sampled && f.parent.loaded && (best == nil || f.parent.total > best.parent.total) {
			best = f
		}
	}
	return best
}

func (s sample) loadKeys(ctx context.Context, t *table, columns []string, query string) error {
	var keys [][]string
	flush := func() error {
		list, err := json.Marshal(keys)
		for _, r := range s.relations[t] {
			if err == nil && len(keys) > 0 {
				err = s.loadPart(ctx, r, history.Subset{Columns: columns, Keys: string(list)})
			}
		}
		keys = keys[:0]
		return err
	}

	var key []string
	rows, _ := s.keys.Query(ctx, query) // ForEachRow returns the error
	if _, err := pgx.ForEachRow(rows, []any{&key}, func() error {
		if keys = append(keys, slices.Clone(key)); len(keys) < keyBatchSize {
			return nil
		}
		return flush()
	}); err != nil {
		return err
	}
	return flush()
}

func (s sample) loadPart(ctx context.Context, r relation, p history.Subset) error {
	rows, err := s.store.Subset(ctx, r.OID, s.opts.LSN, p)
	if err != nil {
		return err
	}
	return s.copyRows(ctx, r, rows)
}

// complete loads missing parents repeatedly until nothing changes. Parents that the source lacks remain missing.
func (s sample) complete(ctx context.Context) error {
	for again := true; again; {
		again = false
		for _, t := range s.shape.tables {
			before := t.source
			for child, f := range s.shape.referencesTo(t) {
				if !t.sampled {
					break
				}
				if err := s.addParents(ctx, child, f); err != nil {
					return err
				}
			}
			again = again || t.source > before
		}
	}
	return nil
}

func (s sample) addParents(ctx context.Context, child *table, f *foreignKey) error {
	t := f.parent
	for _, r := range s.relations[t] { // prevent TRUNCATE while the keys are being read
		s.begun[r.Schema+"."+r.Name] = true
	}
	for again := true; again; {
		before := t.source
		err := s.loadKeys(ctx, t, f.refColumns,
			fmt.Sprintf(sqlFile("missing"), texts("c", f.columns), child.from(), f.orphan()))
		if err != nil {
			return fmt.Errorf("load parents for %s of %s: %w", f.name, child.label(), err)
		}
		again = child == t && t.source > before // the parents may have parents too
	}
	return nil
}

// addAncestors completes the trees in a table before its children are sampled. It then drops enough sampled rows that
// the remainder and their ancestors fit the table's share.
func (s sample) addAncestors(ctx context.Context, t *table) error {
	up := filter(t.fks, func(f *foreignKey) bool { return f.parent == t && len(f.columns) == 1 })
	if !t.sampled || len(up) != 1 {
		return nil
	}
	picked := t.source
	if err := s.addParents(ctx, t, up[0]); err != nil || t.source == picked {
		return err
	}
	tag, err := s.db.Exec(ctx, fmt.Sprintf(sqlFile("thin_tree"), quote.Ident(up[0].refColumns[0]),
		quote.Ident(up[0].columns[0]), t.from(), s.opts.RandomSeed, picked, t.chosenXID))
	t.source -= tag.RowsAffected()
	return err
}

// texts returns SQL for an array of the columns' output text. A cast to text can differ from that, for example for
// inet.
func texts(row string, columns []string) string {
	return "ARRAY[" + quote.List(columns, func(name string) string {
		return fmt.Sprintf("CASE WHEN %[1]s IS NOT NULL THEN format('%%s', %[1]s) END", row+"."+quote.Ident(name))
	}) + "]"
}
