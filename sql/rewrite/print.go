package rewrite

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// SQL printed for the mirror is parsed again and compared with the original tree, because pg_query's deparser does not
// print every tree faithfully.

// printed deparses a statement and checks that the text parses to the same tree. It clears the tree's locations.
func printed(stmt *pg.Node) (string, error) {
	text, err := deparseVerified(stmt)
	if err == nil || sqlerr.Code(err) == sqlerr.StatementTooComplex {
		return text, err
	}
	return "", sqlerr.New(sqlerr.FeatureNotSupported, "this statement is not supported by the shadow").
		WithDetail("%s", err.Error())
}

// deparse prints an expression in PostgreSQL's syntax.
func deparse(n *pg.Node) (string, error) {
	if text := parameter(n); text != "" {
		return text, nil
	}
	text, err := deparseVerified(selecting([]*pg.Node{proto.CloneOf(n)}))
	if err != nil {
		return "", fmt.Errorf("print constant: %w", err)
	}
	return strings.TrimPrefix(text, "SELECT "), nil
}

// parameter prints a parameter and any simple casts on it, or returns "" for any other node. It bypasses the deparser
// because a statement may have tens of thousands of parameters.
func parameter(n *pg.Node) string {
	if p := n.GetParamRef(); p != nil {
		return "$" + strconv.Itoa(int(p.Number))
	}
	c := n.GetTypeCast()
	if c == nil || c.TypeName.Setof || c.TypeName.PctType || len(c.TypeName.Typmods)+len(c.TypeName.ArrayBounds) > 0 {
		return ""
	}
	text := parameter(c.Arg)
	if text == "" {
		return ""
	}
	return text + "::" + quote.Qualified(pgquery.Strings(c.TypeName.Names)...)
}

// deparseVerified prints a statement and verifies that the text parses to the same tree.
func deparseVerified(stmt *pg.Node) (string, error) {
	unlocated := func(int32) int32 { return 0 }
	relocate(stmt, unlocated)
	text, err := deparseWithCycleMarks(proto.CloneOf(stmt))
	if err != nil {
		return "", err
	}
	again := parse(text)
	if again == nil {
		if err := pgquery.Check(text); err != nil {
			return "", err
		}
		return "", errors.New("it would be no statement, or several")
	}
	relocate(again, unlocated)
	if !proto.Equal(again, stmt) {
		return "", errors.New("it would mean something else")
	}
	return text, nil
}

// deparseWithCycleMarks deparses a statement, modifying it. pg_query omits casts in CYCLE marks, so those are replaced
// by placeholders and printed separately.
func deparseWithCycleMarks(stmt *pg.Node) (string, error) {
	var casts []*pg.Node
	pgquery.Each(stmt, func(cycle *pg.CTECycleClause) {
		for _, mark := range []**pg.Node{&cycle.CycleMarkValue, &cycle.CycleMarkDefault} {
			if (*mark).GetTypeCast() != nil {
				casts = append(casts, *mark)
				*mark = pg.MakeAConstStrNode(fmt.Sprintf("cycle mark %d", len(casts)), 0)
			}
		}
	})

	text, err := pgquery.Deparse(tree(stmt))
	for i := 0; i < len(casts) && err == nil; i++ {
		var cast string
		cast, err = pgquery.DeparseExpression(casts[i])
		text = strings.ReplaceAll(text, fmt.Sprintf("'cycle mark %d'", i+1), cast)
	}
	return lexer.RepairCycleMarks(text), err
}
