package invariants

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"foreshadow/agent/orchestrator/builder/dataset"
	"foreshadow/sql/quote"
	"foreshadow/sql/types"
)

// Texts often repeat other values under any name: an address in upper case, a URL with its owner's name, a document with a
// key. A few rows show which texts are composed of which, and the whole sample must then confirm it.

const (
	comparedRows     = 100
	maxComparedChars = 10_000 // of a value
	maxTexts         = 400    // columns and members of a row and its parents
	maxMembers       = 30     // of a document
	maxMemberDepth   = 3
)

// text is a column or a JSON member, in the row t or in one of its parents.
type text struct {
	table  *dataset.Table
	column *dataset.Column
	path   []string            // of a member
	via    *dataset.ForeignKey // to the parent; nil for the row t
	row    string              // the alias
	values []string            // in the compared rows, with "" for NULL
}

func (x *text) sql() string {
	column := x.row + "." + x.column.Ident()
	if x.path == nil {
		return column + "::text"
	}
	return fmt.Sprintf("(%s #>> ARRAY[%s])", column, quote.List(x.path, quote.Literal))
}

// describe leaves out the names of members, because readers of the report may lack access to the rows.
func (x *text) describe() string {
	name := x.column.Name
	if x.path != nil {
		name = "a member of " + name
	}
	if x.via == nil {
		return name
	}
	return fmt.Sprintf("%s of the row of %s in %s", name, x.table.Label(), x.via.Columns[0])
}

// written returns SQL for the column after the text has been given a value.
func (x *text) written(value string) string {
	if x.path != nil {
		value = fmt.Sprintf("jsonb_set(t.%s::jsonb, ARRAY[%s], to_jsonb(%s))", x.column, quote.List(x.path, quote.Literal), value)
	}
	return assignable(x.column, value)
}

// textsOf returns the columns of a row that can be parts of texts, without their values.
func textsOf(t *dataset.Table, via *dataset.ForeignKey, row string) (texts []*text) {
	for _, c := range t.Columns {
		isKnownToChild := via != nil && slices.Contains(via.RefColumns, c.Name)
		if (c.IsText() || c.Is(types.UUID) || c.IsJSON() || c.IsInteger()) && !c.Excluded && !isKnownToChild {
			texts = append(texts, &text{table: t, column: c, via: via, row: row})
		}
	}
	return texts
}

// joinParents returns a group without rules that joins the parents in which some texts are.
func joinParents(t *dataset.Table, texts []*text) *group {
	g := &group{table: t}
	isJoined := map[string]bool{"t": true}
	for _, x := range texts {
		if !isJoined[x.row] {
			isJoined[x.row] = true
			g.joins += dataset.Path{Via: x.via}.Join(x.row)
			g.related = append(g.related, x.table)
		}
	}
	return g
}

// readTexts returns the texts of a table and its parents, with their values. The table's own come first.
func readTexts(ctx context.Context, db *dataset.Session, t *dataset.Table) ([]*text, error) {
	columns := textsOf(t, nil, "t")
	if !slices.ContainsFunc(columns, func(x *text) bool { return mayBeComposed(t, x) }) {
		return nil, nil
	}
	for i, f := range dataset.Filter(t.ForeignKeys, func(f *dataset.ForeignKey) bool { return !f.Period }) {
		columns = append(columns, textsOf(f.Parent, f, fmt.Sprint("p", i))...)
	}
	columns = columns[:min(len(columns), maxTexts)]

	query := quote.Fill(`SELECT ARRAY[{values}] FROM (SELECT * FROM {sample} ORDER BY hashtid(t.ctid) LIMIT {rows}) t{joins}
		LIMIT {rows}`, quote.Fields{
		"values": quote.List(columns, func(x *text) string {
			return fmt.Sprintf(`coalesce(left(%s COLLATE "C", %d), '')`, x.sql(), maxComparedChars)
		}),
		"sample": t.SmallSample(),
		"rows":   comparedRows,
		"joins":  joinParents(t, columns).joins,
	})
	var row []string
	err := db.EachRow(ctx, query, []any{&row}, func() {
		for i, value := range row {
			columns[i].values = append(columns[i].values, value)
		}
	})

	var texts []*text
	for _, x := range columns {
		if x.column.IsJSON() {
			texts = append(texts, x.members()...)
		} else {
			texts = append(texts, x)
		}
	}
	return texts[:min(len(texts), maxTexts)], err
}

// members returns the strings in a column of documents that vary enough to be compared.
func (x *text) members() []*text {
	byPath := map[string]*text{}
	var visit func(row int, path []string, value any)
	visit = func(row int, path []string, value any) {
		if object, ok := value.(map[string]any); ok && len(path) < maxMemberDepth {
			for name, member := range object {
				visit(row, append(slices.Clone(path), name), member)
			}
		}
		if s, ok := value.(string); ok && path != nil {
			key := strings.Join(path, "\x00")
			if byPath[key] == nil {
				byPath[key] = &text{table: x.table, column: x.column, path: path, via: x.via, row: x.row, values: make([]string, len(x.values))}
			}
			byPath[key].values[row] = s
		}
	}
	for row, value := range x.values {
		var document any
		if json.Unmarshal([]byte(value), &document) == nil { // a long document has been cut
			visit(row, nil, document)
		}
	}

	var members []*text
	for _, key := range slices.Sorted(maps.Keys(byPath)) {
		if isDistinctive(byPath[key].values) && len(members) < maxMembers {
			members = append(members, byPath[key])
		}
	}
	return members
}
