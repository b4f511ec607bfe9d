package references

import (
	_ "embed" // for go:embed
	"encoding/json"
	"slices"
)

// GraphSQL returns the text for ParseGraph. The caller replaces {withheld} with the OIDs of the tables whose
// statistics must not be read.
//
//go:embed graph.sql
var GraphSQL string

// Column is an integer column. Names are not quoted.
type Column struct {
	Relation                   uint32
	Schema, Table, Name, Label string
	Max, Largest               float64 // of its type, and of its values in the planner's statistics
	IsKey, IsPartitionKey      bool
	Declared                   []string            // the labels of the columns that its foreign keys reference
	Types                      map[string][]string // the table's columns that may name tables, with their known values

	Polymorphic bool      `json:"-"`
	Children    []*Column `json:"-"` // the columns that reference it
}

// Graph lists the integer columns of a database. Partitions are represented by their partitioned tables.
type Graph []*Column

// ParseGraph links the columns by their foreign keys, names and type columns.
func ParseGraph(text string) (Graph, error) {
	var graph Graph
	if err := json.Unmarshal([]byte(text), &graph); err != nil {
		return nil, err
	}

	keys, byLabel := Tables[Column]{}, map[string]*Column{}
	for _, c := range graph {
		byLabel[c.Label] = c
		if c.IsKey {
			keys.Add(c.Schema, c.Table, c)
		}
	}

	for _, c := range graph {
		parents := c.guessParents(keys)
		for _, label := range c.Declared {
			parents = append(parents, byLabel[label])
		}
		for _, parent := range parents {
			if parent != nil {
				parent.Children = append(parent.Children, c)
			}
		}
	}
	return graph, nil
}

func (c *Column) guessParents(keys Tables[Column]) (parents []*Column) {
	noun := Noun(c.Name)
	if noun == "" || len(c.Declared) > 0 {
		return nil
	}

	for column, classes := range c.Types {
		if IsTypeColumn(column, noun) || noun == "object" && column == "content_type_id" { // the latter is Django's
			c.Polymorphic = true
			for _, class := range classes {
				parents = append(parents, keys.Find(c.Schema, class))
			}
		}
	}
	return append(parents, keys.Parent(c.Schema, c.Table, noun))
}

// Holders returns a column and all that reference it, also indirectly, unless they can hold more than limit.
func (g Graph) Holders(label string, limit float64) []*Column {
	linked := slices.DeleteFunc(slices.Clone(g), func(c *Column) bool { return c.Label != label })
	for i := 0; i < len(linked); i++ {
		for _, child := range linked[i].Children {
			if !slices.Contains(linked, child) {
				linked = append(linked, child)
			}
		}
	}
	return slices.DeleteFunc(linked, func(c *Column) bool { return c.Max > min(limit, 1<<31) })
}

// MayHold reports whether a column could hold keys of any table, or has values close to the last one of a key.
func (c *Column) MayHold(last float64) bool {
	return c.Polymorphic || len(c.Declared) == 0 && !c.IsKey && c.Largest > 0.9*last && c.Largest <= last
}
