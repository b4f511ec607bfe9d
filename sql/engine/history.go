package engine

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/ast"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

// tableHistory describes a statement's tables at the times at which it reads them.
type tableHistory struct {
	spans     map[ast.Period]span // zero Period: the session's time; parameterized ones are added at run time
	relations map[int]*rewrite.Relation
	// bodies holds the queries that replace, on the mirror, tables whose definition was different at the time.
	bodies           map[int]string
	numbers          map[*rewrite.Relation][]uint16 // attribute numbers of such a table's columns, or 0
	dropped          map[*rewrite.Relation]bool     // dropped tables, whose OIDs may have been reused
	shapes           []string                       // fingerprint of the above
	changedGenerated []string                       // generated columns whose expression may have been different
	viewed           map[uint32][]string            // those of them in tables that views read
	rels             map[string]*resolvedRelation
	path             []string
}

// historyOf resolves a statement's relation names at the times at which they are read.
func (l timeline) historyOf(
	ctx context.Context, q *rewrite.Query, rels map[string]*resolvedRelation, path []string, spans map[ast.Period]span,
) (*tableHistory, error) {
	tr := &tableHistory{spans: spans, rels: rels, path: path,
		relations: map[int]*rewrite.Relation{}, bodies: map[int]string{}, numbers: map[*rewrite.Relation][]uint16{},
		dropped: map[*rewrite.Relation]bool{}, viewed: map[uint32][]string{}}
	shared := map[string]*rewrite.Relation{}
	for _, n := range q.Relations() {
		period, explicit := q.Period(n.Location)
		at, known := spans[period]
		switch {
		case explicit && n.InView() && period.Kind != ast.AsOf:
			return nil, sqlerr.New(sqlerr.FeatureNotSupported, "versions of a view are not supported").
				WithHint("Query the versions of its tables.")
		case rels[n.Key()].own() || !known && period.Kind == ast.AsOf || known && !explicit && at == (span{}):
			continue
		case n.InView():
			if err := l.viewedAt(ctx, tr, rels[n.Key()], at.To); err != nil {
				return nil, err
			}
			continue
		}

		rel, body, err := l.relationAt(ctx, tr, n, period)
		if err != nil {
			return nil, err
		}
		if rel == nil {
			continue
		}

		key := fmt.Sprint(n.Key(), period)
		if shared[key] == nil {
			shared[key] = rel
		}
		tr.relations[n.Location] = shared[key]
		if body != "" {
			tr.bodies[n.Location] = body
		}
		tr.shapes = append(tr.shapes, fmt.Sprint(n.Location, rel.OID, rel.Columns, tr.numbers[rel]))
	}
	return tr, nil
}

// viewedAt records the generated columns of a view's table whose expression may have been different at the given time.
// The table is otherwise read with its current columns.
func (l timeline) viewedAt(ctx context.Context, tr *tableHistory, now *resolvedRelation, at history.AsOf) error {
	if now.Relation == nil ||
		!slices.ContainsFunc(now.Columns, func(c rewrite.Column) bool { return c.Generated }) {
		return nil
	}
	shape, err := l.at(ctx, history.Named{OID: now.OID}, at) // for a partitioned table, one of its partitions
	if shape == nil || err != nil {
		return err
	}
	changed, err := addGenerated(ctx, l.mirror, shape, at)
	if len(changed) > 0 {
		tr.changedGenerated, tr.viewed[now.OID] = append(tr.changedGenerated, changed...), changed
		tr.shapes = append(tr.shapes, fmt.Sprint(now.OID, changed))
	}
	return err
}

// hinted adds a hint about unavailable generated columns to an undefined-column error.
func (tr *tableHistory) hinted(err, missing error) error {
	if len(tr.changedGenerated) == 0 || sqlerr.Code(missing) != sqlerr.UndefinedColumn {
		return err
	}
	return sqlerr.From(err).WithHint("Generated columns (%s) can be read only as of times since which they are known to have been "+
		"computed as they are today.", strings.Join(tr.changedGenerated, ", "))
}

// number returns a column's historical attribute number, or 0 if it is unknown or the current column applies.
func (tr *tableHistory) number(rel *rewrite.Relation, name string) uint16 {
	for i, n := range tr.numbers[rel] {
		if rel.Columns[i].Name == name && n != ungranted {
			return n
		}
	}
	return 0
}

// own reports whether the relation belongs to the mirror or the agent, and so has no history.
func (n *resolvedRelation) own() bool {
	return n.Relation != nil && (n.system || n.Schema == "foreshadow")
}

// relationAt describes a table in a period. If its definition has changed, it also returns the query that replaces it
// on the mirror. The relation is nil if no captured table had the name; the mirror or shadow then reports the error.
func (l timeline) relationAt(
	ctx context.Context, tr *tableHistory, n rewrite.RelationName, p ast.Period,
) (*rewrite.Relation, string, error) {
	now := tr.rels[n.Key()]
	at, known := tr.spans[p]
	shape, err := l.shapeAt(ctx, n, now, tr.path, at.To)
	if shape == nil || err != nil {
		return nil, "", err
	}
	if err := l.reportExcludedColumns(ctx, shape); err != nil {
		return nil, "", err
	}

	since := at.From
	switch {
	case !known: // the statement is prepared again once its parameters are bound
		since.LSN = math.MaxUint64
	case p.Kind == ast.AsOf:
		since = at.To
	}

	changed, err := addGenerated(ctx, l.mirror, shape, since)
	if err != nil {
		return nil, "", err
	}
	tr.changedGenerated = append(tr.changedGenerated, changed...)
	rel := &rewrite.Relation{OID: shape.OID, Schema: shape.Schema, Name: shape.Name,
		Parent: shape.Parent != 0, Historical: true}
	numbers, items, err := describe(ctx, l.mirror, rel, shape)
	if err != nil {
		return nil, "", err
	}

	same := now.Relation != nil && now.OID == rel.OID
	if same {
		if err := usable(now); err != nil {
			return nil, "", err
		}
		if p.Kind == ast.AsOf && sameColumns(now.Columns, rel.Columns) {
			rel.Columns = now.Columns
			if numbers, err = l.replaced(ctx, now, at.To); numbers != nil {
				tr.numbers[rel] = numbers
			}
			return rel, "", err
		}
	}

	if p.Kind != ast.AsOf {
		for i, c := range shape.Columns {
			if !notAfter(c.Replaced, since) {
				numbers[i] = 0 // a grant on the column does not cover the dropped one
			}
		}
		for _, v := range validity {
			if slices.ContainsFunc(rel.Columns, func(c rewrite.Column) bool { return c.Name == v.Name }) {
				return nil, "", sqlerr.New(sqlerr.DuplicateColumn,
					"table \"%s\" has a column named \"%s\"", rel.Name, v.Name).
					WithDetail("Versions of a table are shown with a column of that name.").
					WithHint("Query the table AS OF a time, or see foreshadow.change_log.")
			}
			rel.Columns, numbers = append(rel.Columns, v), append(numbers, ungranted)
			items = append(items, "NULL::"+types.Of(v.OID, -1).Name+" AS "+v.Name)
		}
	}
	tr.numbers[rel], tr.dropped[rel] = numbers, shape.Dropped && !same
	return rel, "SELECT " + strings.Join(items, ", ") + " WHERE false", nil
}

// replaced detects columns that were dropped and re-created with the same name and type since the given time.
// PostgreSQL checks grants only on the current columns, so replaced returns the numbers for an additional check, or
// nil.
func (l timeline) replaced(ctx context.Context, now *resolvedRelation, at history.AsOf) ([]uint16, error) {
	then, err := l.at(ctx, history.Named{OID: now.OID}, at) // for a partitioned table, one of its partitions
	if then == nil || err != nil {
		return nil, err
	}
	a := arraysOf(then.Columns)
	rows, err := l.mirror.Query(ctx, replacedSQL, fmt.Sprint(then.OID), a.names, a.numbers)
	if len(rows) == 0 || err != nil {
		return nil, err
	}
	checked, replaced := make([]uint16, len(now.Columns)), nameSet(rows)
	for i, c := range now.Columns {
		if !replaced[c.Name] {
			checked[i] = ungranted
		}
	}
	return checked, nil
}

// sameColumns compares the mirror's and the shadow's column lists. Generated columns are compared only by name, because
// their types and positions may differ in the shadow.
func sameColumns(a, b []rewrite.Column) bool {
	apart := func(all []rewrite.Column) (captured []rewrite.Column, generated []string) {
		for _, c := range all {
			if c.Generated {
				generated = append(generated, c.Name)
			} else {
				captured = append(captured, c)
			}
		}
		return captured, generated
	}
	a, computed := apart(a)
	b, then := apart(b)
	return slices.Equal(computed, then) && slices.EqualFunc(a, b, func(x, y rewrite.Column) bool {
		return x.Name == y.Name && x.OID == y.OID && x.TypMod == y.TypMod
	})
}

// at returns a table's definition at a point in time, with its type OIDs mapped to the mirror's.
func (l timeline) at(ctx context.Context, n history.Named, at history.AsOf) (*history.Shape, error) {
	shape, err := l.shadow.At(ctx, n, at)
	if shape == nil || err != nil ||
		!slices.ContainsFunc(shape.Columns, func(c history.Column) bool { return c.TypeOID >= types.FirstUnstableOID }) {
		return shape, err
	}
	a := arraysOf(shape.Columns)
	rows, err := l.mirror.Query(ctx, retypedSQL, a.types, a.typeNames, strconv.FormatBool(shape.Dropped))
	if err != nil {
		return nil, err
	}
	for i, r := range rows {
		c := &shape.Columns[i]
		oid, _ := strconv.ParseUint(text(r[0]), 10, 32)
		if c.TypeOID = uint32(oid); c.TypeOID == types.Text {
			c.TypMod = -1
		}
	}
	return shape, nil
}

// shapeAt finds the table that had a name at a point in time.
func (l timeline) shapeAt(
	ctx context.Context, n rewrite.RelationName, now *resolvedRelation, path []string, at history.AsOf,
) (*history.Shape, error) {
	if n.Schema != "" {
		path = []string{n.Schema}
	}
	shape, err := l.at(ctx, history.Named{Schemas: path, Name: n.Name}, at)
	switch {
	case shape != nil && shape.Parent != 0:
		return l.partitionedAt(ctx, now, shape)
	case shape != nil || now.Relation == nil || err != nil && now.kind != "p":
		return shape, err
	}

	same, missing := l.at(ctx, history.Named{OID: now.OID}, at)
	switch {
	case same != nil && same.Parent != 0 && !same.Dropped: // a partitioned table can also be read by a later name
		same.Schema, same.Name = now.Schema, now.Name
		return l.partitionedAt(ctx, now, same)
	case err != nil:
		return nil, err
	case same == nil:
		return nil, missing
	}

	none := sqlerr.New(sqlerr.UndefinedTable, "relation \"%s\" does not exist", n.Name)
	if same.Parent != 0 {
		return nil, none
	}
	return nil, none.WithHint("Use \"%s\".\"%s\", its name at that time.", same.Schema, same.Name)
}

// partitionedAt describes a partitioned table by one of its partitions. It uses the mirror's column order if the
// columns are the same. Otherwise it uses the partition's order, provided that it matches the table's today, or that
// the table has since been dropped or renamed.
func (l timeline) partitionedAt(ctx context.Context, now *resolvedRelation, shape *history.Shape) (*history.Shape, error) {
	part := shape.OID
	shape.OID = shape.Parent
	own := func(columns []history.Column) []history.Column {
		var out []history.Column
		for _, c := range now.Columns {
			for _, o := range columns {
				if o.Name == c.Name && o.TypeOID == c.OID && o.TypMod == c.TypMod && !c.Generated {
					out = append(out, o)
				}
			}
		}
		return out
	}

	for i := range shape.Columns { // a partition's attribute numbers differ from its parent's
		shape.Columns[i].AttNum = 0
	}
	for i := range shape.Generated {
		shape.Generated[i].AttNum = 0
	}

	if now.Relation == nil {
		return shape, nil
	}
	if ordered := own(shape.Columns); len(ordered) == len(shape.Columns) {
		shape.Columns = ordered
		return shape, nil
	}
	if now.OID != shape.OID {
		return shape, nil
	}

	today, err := l.at(ctx, history.Named{OID: part}, history.AsOf{})
	if err != nil {
		return nil, err
	}
	if today == nil || !slices.Equal(own(today.Columns), today.Columns) {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported,
			"historical column order of table \"%s\" is not known", now.Name).WithHint("Query its partitions.")
	}
	return shape, nil
}

// addGenerated adds the generated columns, which the shadow does not store. It adds those whose expression is unchanged
// since the given time and whose inputs existed, and returns the names of the others.
func addGenerated(
	ctx context.Context, mirror *backend, shape *history.Shape, since history.AsOf,
) (changed []string, err error) {
	a := arraysOf(shape.Columns)
	rows, err := mirror.Query(ctx, generatedSQL, fmt.Sprint(shape.OID), a.names, a.numbers, a.types)
	if err != nil {
		return nil, err
	}

	for _, r := range rows {
		// History stored by an earlier release lists no generated columns until the primary is contacted again.
		known := len(shape.Generated) == 0 || slices.ContainsFunc(shape.Generated, func(g history.Generated) bool {
			same := g.AttNum == 0 || fmt.Sprint(g.AttNum) == text(r[1])
			return same && g.Name == text(r[0]) && notAfter(g.Since, since)
		})
		if !known || !isTrue(r[4]) {
			changed = append(changed, text(r[0]))
			continue
		}
		c := history.Column{Name: text(r[0]), Generated: true}
		if err := decode(r, map[int]any{1: &c.AttNum, 2: &c.TypeOID, 3: &c.TypMod}); err != nil {
			return nil, err
		}
		at := slices.IndexFunc(shape.Columns, func(o history.Column) bool { return o.AttNum > c.AttNum })
		if at < 0 {
			at = len(shape.Columns)
		}
		shape.Columns = slices.Insert(shape.Columns, at, c)
	}
	return changed, nil
}

// notAfter reports whether since is at or before at. The zero value means the beginning of the history.
func notAfter(since, at history.AsOf) bool {
	switch {
	case since == (history.AsOf{}):
		return true
	case at.Time.IsZero():
		return at.LSN >= since.LSN && at.LSN > 0
	}
	return !at.Time.Before(since.Time)
}

// describe fills in a table's historical columns, and returns their numbers and a select list of typed NULLs.
func describe(
	ctx context.Context, mirror *backend, rel *rewrite.Relation, shape *history.Shape,
) (numbers []uint16, items []string, err error) {
	a := arraysOf(shape.Columns)
	rows, err := mirror.Query(ctx, historicalSQL, fmt.Sprint(shape.OID), a.names, a.numbers, a.types, a.typMods)
	if err != nil {
		return nil, nil, err
	}
	if len(rows) != len(shape.Columns) {
		return nil, nil, sqlerr.New(sqlerr.Internal, "the private PostgreSQL server described %d columns of %d",
			len(rows), len(shape.Columns))
	}
	for i, c := range shape.Columns {
		r := rows[i]
		collation, _ := strconv.ParseUint(text(r[4]), 10, 32) // 0 for none
		rel.Columns = append(rel.Columns, rewrite.Column{Name: c.Name, OID: c.TypeOID, TypMod: c.TypMod,
			Generated: c.Generated, Collation: rewrite.Collation{Own: uint32(collation), Collated: isTrue(r[1]),
				Cased: isTrue(r[2]), Nondeterministic: isTrue(r[3])}})
		numbers, items = append(numbers, uint16(c.AttNum)), append(items, "NULL::"+text(r[0])+" AS "+quote.Ident(c.Name))
	}
	return numbers, items, nil
}

// columnArrays holds the properties of columns as array parameters.
type columnArrays struct{ names, numbers, types, typMods, typeNames string }

func arraysOf(columns []history.Column) columnArrays {
	return columnArrays{
		quote.Array(collect(columns, func(c history.Column) string { return c.Name })),
		quote.Array(collect(columns, func(c history.Column) int16 { return c.AttNum })),
		quote.Array(collect(columns, func(c history.Column) uint32 { return c.TypeOID })),
		quote.Array(collect(columns, func(c history.Column) int32 { return c.TypMod })),
		quote.Array(collect(columns, func(c history.Column) string { return c.TypeName })),
	}
}

// validity lists the columns appended to a table that is queried over an interval.
var validity = []rewrite.Column{
	{Name: "valid_from", OID: types.TimestampTZ, TypMod: -1}, {Name: "valid_to", OID: types.TimestampTZ, TypMod: -1},
	{Name: "valid_from_lsn", OID: types.LSN, TypMod: -1}, {Name: "valid_to_lsn", OID: types.LSN, TypMod: -1},
}

// ungranted is the pseudo-number of a column that needs no check beyond PostgreSQL's.
const ungranted = 1 << 15
