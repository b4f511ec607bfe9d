package risk

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
)

// Exclusion is an exclusion constraint whose violations can be found by sorting. It compares any number of terms with =,
// and at most one with &&.
type Exclusion struct {
	Keys      []string // the terms that must be equal; a constant if there are none
	Range     string   // the term that must overlap, or ""; it raises an error unless it is a range
	Predicate string   // may be empty
	Columns   []string // of the terms and the predicate
}

// ParseExclusion returns the constraint that an ALTER TABLE statement adds, or nil if it is of another form.
func ParseExclusion(sql string) *Exclusion {
	for _, con := range nodes[*pg.Constraint](pgquery.First(sql)) {
		if con.Contype == pg.ConstrType_CONSTR_EXCLUSION {
			return exclusionOf(con)
		}
	}
	return nil
}

func exclusionOf(con *pg.Constraint) *Exclusion {
	e := &Exclusion{}
	for _, pair := range con.Exclusions {
		element := pair.GetList().Items[0]
		term := indexTerm(element)
		switch operator := pgquery.Last(pair.GetList().Items[1].GetList().Items); {
		case operator == "=":
			e.Keys = append(e.Keys, term)
		case operator == "&&" && e.Range == "":
			// Arrays, boxes and multiranges have this operator too, but sorting does not bring their overlaps together.
			e.Range = "range_merge(" + term + ", " + term + ")"
		default:
			return nil
		}
		e.Columns = append(e.Columns, element.GetIndexElem().Name)
		e.Columns = append(e.Columns, columnRefs(element)...)
	}

	if e.Keys == nil {
		e.Keys = []string{"true"}
	}
	if con.WhereClause != nil {
		e.Predicate = expression(con.WhereClause)
		e.Columns = append(e.Columns, columnRefs(con.WhereClause)...)
	}
	e.Columns = slices.DeleteFunc(distinct(e.Columns), func(name string) bool { return name == "" })
	return e
}

// check returns an unknown check for a nil receiver.
func (e *Exclusion) check() RowCheck {
	if e == nil {
		return RowCheck{}
	}

	check := uniqueCheck(e.Keys, false)
	check.overlap = e.Range
	if e.Predicate != "" {
		check.where += " AND (" + e.Predicate + ")"
	}
	return check
}

// indexTerm returns the column or the expression of an index element.
func indexTerm(element *pg.Node) string {
	if e := element.GetIndexElem().Expr; e != nil {
		return "(" + expression(e) + ")"
	}
	return quote.Ident(element.GetIndexElem().Name)
}
