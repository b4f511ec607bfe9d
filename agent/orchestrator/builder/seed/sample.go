package seed

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/builder/dataset"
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

// keyBatchSize limits the keys that the agent has in memory.
const keyBatchSize = 10_000

// loadSample loads a referentially consistent sample of the source. A table without a sampled parent is sampled at the
// requested share; other tables get the children of the sampled parents. Any other referenced rows are then loaded
// without their children, so that the sample stays close to its share.
func (l *loader) loadSample(ctx context.Context) error {
	store, ok := l.opts.Store.(Sampler)
	if !ok {
		return sqlerr.New(sqlerr.FeatureNotSupported, "samples are not supported for this source")
	}

	relations := map[*dataset.Table][]relation{}
	if err := l.eachRelation(ctx, func(r relation) error {
		n, err := store.Count(ctx, r.OID, l.opts.LSN)
		r.place.Root.TotalRows += n
		relations[r.place.Root] = append(relations[r.place.Root], r)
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
	for _, t := range l.schema.Tables {
		t.Sampled = t.TotalRows > SmallTable && !t.Configuration && !s.hasInexactReference(t)
	}

	for _, t := range l.schema.ParentsFirst() {
		if err := s.loadTable(ctx, t); err != nil {
			return loadError(t.Label(), err)
		}
		if s.samples[t].chosenXID, err = s.db.NextXID(ctx); err != nil {
			return err
		}
		if err := s.addAncestors(ctx, t); err != nil {
			return fmt.Errorf("load ancestors in %s: %w", t.Label(), err)
		}
		s.samples[t].chosen = t.SourceRows
	}

	if err := s.complete(ctx); err != nil {
		return err
	}
	return s.countParents(ctx)
}

// hasInexactReference reports whether a foreign key refers to a period or a citext column of t. The store finds only
// equal keys, case-sensitively, and would miss such parents.
func (s sample) hasInexactReference(t *dataset.Table) bool {
	for _, f := range s.schema.ReferencesTo(t) {
		if f.Period || slices.ContainsFunc(t.Columns, func(c *dataset.Column) bool {
			return c.BaseName == "citext" && slices.Contains(f.RefColumns, c.Name)
		}) {
			return true
		}
	}
	return false
}

// textSettings selects the output formats in which the store expects keys.
const textSettings = `SET TimeZone = 'UTC'; SET DateStyle = 'ISO'; SET IntervalStyle = 'postgres'; 
	SET bytea_output = 'hex'; SET extra_float_digits = 1; SET enable_nestloop = off`

// tableSample records how a table was sampled.
type tableSample struct {
	chosen    int64               // sampled rows, excluding parents added for foreign keys
	chosenXID int64               // earlier transactions loaded the chosen rows
	chosenBy  *dataset.ForeignKey // the sample has all children of the sampled parents; nil for a random sample
	parents   []parents           // per foreign key

	// Set at the end of the build, for scaleStatistics.
	oid       uint32
	finalRows int64
}

type sample struct {
	*loader
	keys      *pgx.Conn // has the temporary table of keys, and the settings for their text
	store     Sampler
	relations map[*dataset.Table][]relation
}

func (s sample) loadTable(ctx context.Context, t *dataset.Table) error {
	owner := s.owner(t)
	s.samples[t] = &tableSample{chosenBy: owner}
	for _, r := range s.relations[t] {
		if !t.Sampled {
			if err := s.loadOne(ctx, r); err != nil {
				return err
			}
			continue
		}

		part := history.Subset{Share: s.opts.Share, Seed: s.opts.RandomSeed}
		if len(t.Keys) > 0 {
			part.Columns = t.Keys[0].Columns
		}
		if owner != nil {
			part.Null = dataset.Filter(owner.Columns, func(name string) bool { return !t.Column(name).NotNull })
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
	query := quote.Fill("SELECT key FROM (SELECT {key} AS key FROM {parent} p WHERE p.xmin::text::bigint < {xid}) k "+
		"WHERE array_position(key, NULL) IS NULL", quote.Fields{
		"key":    texts("p", owner.RefColumns),
		"parent": owner.Parent,
		"xid":    s.samples[owner.Parent].chosenXID,
	})
	return s.loadKeys(ctx, t, owner.Columns, query)
}

// owner returns the reference through which a table is sampled: the one to its largest parent that is already sampled.
func (s sample) owner(t *dataset.Table) *dataset.ForeignKey {
	var best *dataset.ForeignKey
	for _, f := range t.ForeignKeys {
		isSampled := f.Parent.Sampled && s.samples[f.Parent] != nil
		if f.Parent != t && isSampled && (best == nil || f.Parent.TotalRows > best.Parent.TotalRows) {
			best = f
		}
	}
	return best
}

// loadKeys loads the rows with the keys that a query returns. The store reads each relation once, however many keys
// there are.
func (s sample) loadKeys(ctx context.Context, t *dataset.Table, columns []string, query string) error {
	found, err := s.keys.Exec(ctx, "CREATE TEMP TABLE sample_keys AS "+query)
	if err != nil {
		return err
	}
	for _, r := range s.relations[t] {
		if found.RowsAffected() == 0 {
			break
		}
		if err := s.loadPart(ctx, r, history.Subset{Columns: columns, Keys: s.readKeys(ctx)}); err != nil {
			return err
		}
	}
	_, err = s.keys.Exec(ctx, "DROP TABLE pg_temp.sample_keys")
	return err
}

// readKeys reads the keys that loadKeys has stored.
func (s sample) readKeys(ctx context.Context) history.Keys {
	return func(yield func([][]string, error) bool) {
		rows, _ := s.keys.Query(ctx, "TABLE pg_temp.sample_keys") // rows.Err returns the error
		defer rows.Close()

		var batch [][]string
		for rows.Next() {
			var key []string
			if rows.Scan(&key) != nil { // rows.Err returns it too
				break
			}
			batch = append(batch, key)
			if len(batch) < keyBatchSize {
				continue
			}
			if !yield(batch, nil) {
				return
			}
			batch = nil
		}
		if rows.Err() != nil || len(batch) > 0 {
			yield(batch, rows.Err())
		}
	}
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
		for _, t := range s.schema.Tables {
			before := t.SourceRows
			for child, f := range s.schema.ReferencesTo(t) {
				if !t.Sampled {
					break
				}
				if err := s.addParents(ctx, child, f); err != nil {
					return err
				}
			}
			again = again || t.SourceRows > before
		}
	}
	return nil
}

func (s sample) addParents(ctx context.Context, child *dataset.Table, f *dataset.ForeignKey) error {
	t := f.Parent
	for _, r := range s.relations[t] { // prevent TRUNCATE while the keys are being read
		s.begun[r.Schema+"."+r.Name] = true
	}

	for again := true; again; {
		before := t.SourceRows
		query := quote.Fill(sqlFile("missing"), quote.Fields{
			"key":       texts("c", f.Columns),
			"child":     child,
			"is_orphan": f.Orphan(),
		})
		err := s.loadKeys(ctx, t, f.RefColumns, query)
		if err != nil {
			return fmt.Errorf("load parents for %s of %s: %w", f.Name, child.Label(), err)
		}
		again = child == t && t.SourceRows > before // the parents may have parents too
	}
	return nil
}

// addAncestors completes the trees in a table before its children are sampled. It then drops enough sampled rows that
// the remainder and their ancestors fit the table's share.
func (s sample) addAncestors(ctx context.Context, t *dataset.Table) error {
	up := dataset.Filter(t.ForeignKeys, func(f *dataset.ForeignKey) bool { return f.Parent == t && len(f.Columns) == 1 })
	if !t.Sampled || len(up) != 1 {
		return nil
	}

	picked := t.SourceRows
	if err := s.addParents(ctx, t, up[0]); err != nil || t.SourceRows == picked {
		return err
	}

	statement := quote.Fill(sqlFile("thin_tree"), quote.Fields{
		"key":       up[0].KeyIdent(),
		"reference": up[0].ColumnIdent(),
		"table":     t,
		"seed":      s.opts.RandomSeed,
		"rows":      picked,
		"xid":       s.samples[t].chosenXID,
	})
	tag, err := s.db.Exec(ctx, statement)
	t.SourceRows -= tag.RowsAffected()
	return err
}

// texts returns SQL for an array of the columns' output text. A cast to text can differ from that, for example for
// inet.
func texts(row string, columns []string) string {
	return "ARRAY[" + quote.List(columns, func(name string) string {
		return quote.Fill("CASE WHEN {value} IS NOT NULL THEN format('%s', {value}) END",
			quote.Fields{"value": row + "." + quote.Ident(name)})
	}) + "]"
}
