package statement

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
)

// Reference is a use of a column.
type Reference struct {
	Column string // empty for all columns of all Relations
	// Relations holds indexes in Statement.Relations, innermost first. The column belongs to the first that has it.
	Relations []int
	Assigned  bool

	location int32 // at or before the name; 0 if unknown
}

// reference records a column that is read.
func (r *reader) reference(ref *pg.ColumnRef, sc *scope) {
	names := pgquery.Strings(ref.Fields)
	name := pgquery.Last(ref.Fields)
	var owners, wholeRows []int
	for s := sc; s != nil; s = s.outer {
		if c := s.resolveLocal(ref.Fields); c.name == name && name != "" {
			owners = append(owners, c.relations...)
		}

		for _, src := range s.sources {
			qualifies := len(names) > 1 && src.name == names[len(names)-2]
			isBareStar := len(names) == 1 && name == "" && s == sc
			switch {
			case src.derived != nil:
			case isBareStar, qualifies && name == "", len(names) == 1 && name == src.name:
				wholeRows = append(wholeRows, src.relation)
			case qualifies && src.name == "excluded":
				r.assigned(name, src.relation, ref.Location)
			}
		}
	}
	r.out.References = append(r.out.References, Reference{name, owners, false, ref.Location}, Reference{Relations: wholeRows})
}

func (r *reader) assigned(column string, relation int, location int32) {
	r.out.References = append(r.out.References, Reference{column, []int{relation}, true, location})
}

// Scan guesses the Relations and References of a text that Parse rejects. Any name may be a column of any relation.
func Scan(text string) (s Statement) {
	tokens := lexer.Scan(text)
	for i, t := range tokens {
		if !slices.ContainsFunc([]string{"from", "join", "update", "into", "only", "using"}, t.Is) || !at(tokens, i+1).Name() {
			continue
		}
		relation := Relation{Name: at(tokens, i+1).Value}
		if at(tokens, i+2).Is(".") {
			relation = Relation{Schema: relation.Name, Name: at(tokens, i+3).Value}
		}
		if relation.Name == "" {
			continue
		}

		for _, name := range tokens {
			if name.Name() {
				s.References = append(s.References, Reference{Column: name.Value, Relations: []int{len(s.Relations)}})
			}
		}
		s.Relations = append(s.Relations, relation)
	}
	return s
}
