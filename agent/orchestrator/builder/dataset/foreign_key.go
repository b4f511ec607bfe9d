package dataset

import (
	"fmt"
	"slices"
	"strings"

	"foreshadow/sql/quote"
)

// ForeignKey is a reference to another table, declared or inferred.
type ForeignKey struct {
	Name       string
	Parent     *Table
	Columns    []string
	RefColumns []string
	Indexed    bool // an index begins with the columns
	Period     bool // see catalog.ForeignKey
	Inferred   bool // no constraint declares it
	AsText     bool // the column holds a number or UUID as text

	// A polymorphic reference applies only to rows in which the column Tag equals TagValue.
	Tag, TagValue string
	OnlyTag       bool // no other value was found
}

// IsPlain reports whether a reference is one column that can hold any key of the parent as it is.
func (f *ForeignKey) IsPlain() bool { return len(f.Columns) == 1 && f.Tag == "" && !f.AsText }

// ColumnIdent returns the quoted name of the first referencing column.
func (f *ForeignKey) ColumnIdent() string { return quote.Ident(f.Columns[0]) }

// KeyIdent returns the quoted name of the first referenced column.
func (f *ForeignKey) KeyIdent() string { return quote.Ident(f.RefColumns[0]) }

// Referenced returns the parent's column to which the named column refers.
func (f *ForeignKey) Referenced(name string) *Column {
	return f.Parent.Column(f.RefColumns[slices.Index(f.Columns, name)])
}

// On returns the SQL condition that the row child refers to the row parent.
func (f *ForeignKey) On(parent, child string) string {
	return f.Join(child, func(name string) string { return parent + "." + quote.Ident(name) })
}

// Join is like On, with a function that returns the SQL for each parent column.
func (f *ForeignKey) Join(child string, parent func(column string) string) string {
	var parts []string
	for i, c := range f.Columns {
		key := parent(f.RefColumns[i])
		if f.AsText {
			key += "::text"
		}
		parts = append(parts, fmt.Sprintf("%s = %s.%s", key, child, quote.Ident(c)))
	}
	return strings.Join(parts, " AND ") + f.Tagged(child)
}

// Tagged returns the additional condition of a polymorphic reference, with a leading AND.
func (f *ForeignKey) Tagged(child string) string {
	if f.Tag == "" {
		return ""
	}
	return fmt.Sprintf(" AND %s.%s::text = %s", child, quote.Ident(f.Tag), quote.Literal(f.TagValue))
}

// Untagged returns the reference without its condition, for rows that are known to meet it.
func (f *ForeignKey) Untagged() *ForeignKey {
	return &ForeignKey{Columns: f.Columns, RefColumns: f.RefColumns, AsText: f.AsText}
}

// Row returns a ROW expression of the foreign key's columns. It IS NOT NULL if the key references a row.
func (f *ForeignKey) Row(table string) string {
	return "ROW(" + ColumnList(table, f.Columns) + ")"
}

// Orphan returns an SQL condition that matches rows c whose parent is missing.
func (f *ForeignKey) Orphan() string {
	return fmt.Sprintf("%s IS NOT NULL%s AND NOT EXISTS (SELECT FROM %s p WHERE %s)", f.Row("c"), f.Tagged("c"),
		f.Parent, f.On("p", "c"))
}
