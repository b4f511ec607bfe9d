package pgquery

import (
	"crypto/rand"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"github.com/pganalyze/pg_query_go/v6/parser"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/quote"
)

// maxMessages bounds the depth of a tree for the deparser. A level of an expression is two protobuf messages.
const maxMessages = 2*MaxDepth + 100

// pg_query's deparser prints some trees as SQL with another meaning. Deparse changes those trees so that the text is
// right once this marker is removed from it. The marker is random so that no user's text contains it.
var marker = "p" + strings.ToLower(rand.Text())

var markerRemover = strings.NewReplacer("STORAGE "+marker, "", marker, "")

// Deparse prints a tree. The tree may be deeper than any text that was parsed, because views are expanded in it.
func Deparse(tree *pg.ParseResult) (string, error) {
	tree = proto.CloneOf(tree)
	Each(tree, func(n proto.Message) {
		parenthesizeOperands(n)
		preserveNames(n)
	})
	encoded, err := proto.Marshal(tree)
	if err != nil {
		return "", err
	}

	bounded := proto.UnmarshalOptions{RecursionLimit: maxMessages}
	if len(encoded) > 2*maxMessages && bounded.Unmarshal(encoded, &pg.ParseResult{}) != nil {
		return "", errTooDeep
	}
	text, err := parser.DeparseFromProtobuf(encoded)
	return markerRemover.Replace(text), err
}

// DeparseExpression prints an expression.
func DeparseExpression(n *pg.Node) (string, error) {
	tree, _ := Parse("SELECT NULL") // cannot fail
	tree.Stmts[0].Stmt.GetSelectStmt().TargetList[0].GetResTarget().Val = n
	text, err := Deparse(tree)
	return strings.TrimPrefix(text, "SELECT "), err
}

// preserveNames protects the names of columns, arguments, windows, types and collations that the deparser would print
// wrongly.
func preserveNames(node proto.Message) {
	switch n := node.(type) {
	case *pg.Constraint:
		for i, column := range Strings(n.FkDelSetCols) {
			n.FkDelSetCols[i] = pg.MakeStrNode(Ident(column))
		}
	case *pg.NamedArgExpr:
		n.Name = Ident(n.Name)
	case *pg.WindowDef:
		if n.Name != "" {
			n.Name = Ident(n.Name)
		}
	case *pg.TypeName:
		// The deparser prints this type of unlimited length as char, which means char(1).
		if len(n.Typmods) == 0 && slices.Equal(Strings(n.Names), []string{"pg_catalog", "bpchar"}) {
			n.Names[1] = pg.MakeStrNode(marker + "bpchar")
		}
	case *pg.ColumnDef:
		// In ALTER COLUMN TYPE, the deparser prints COLLATE after USING, where it applies to the expression instead of
		// the column. It prints STORAGE, which this command lacks, in the right position.
		if n.CollClause != nil && n.RawDefault != nil {
			n.StorageName = marker + "COLLATE " + quote.Join(Strings(n.CollClause.Collname), ".", Ident)
			n.CollClause = nil
		}
	}
}

// parenthesizeOperands adds the parentheses that the deparser omits: it prints (a AND b) IS NULL as a AND b IS NULL.
func parenthesizeOperands(parent proto.Message) {
	if indirection, ok := parent.(*pg.A_Indirection); ok && needsParenthesesBeforeSubscript(indirection.Arg) {
		parenthesize(indirection.Arg)
	}
	for _, operand := range bareOperands(parent) {
		if hasOperatorSyntax(operand) {
			parenthesize(operand)
		}
	}
}

// parenthesize wraps an expression in a call of the marker, because a tree has no node for parentheses.
func parenthesize(n *pg.Node) {
	name := []*pg.Node{pg.MakeStrNode(marker)}
	n.Node = pg.MakeFuncCallNode(name, []*pg.Node{{Node: n.Node}}, 0).Node
}

// bareOperands returns the operands that the deparser may print without parentheses. Absent operands are nil.
func bareOperands(parent proto.Message) []*pg.Node {
	switch n := parent.(type) {
	case *pg.A_Expr:
		return bareOperandsOfOperator(n)
	case *pg.NullTest:
		return []*pg.Node{n.Arg}
	case *pg.BooleanTest:
		return []*pg.Node{n.Arg}
	case *pg.TypeCast:
		return []*pg.Node{n.Arg}
	case *pg.CollateClause:
		return []*pg.Node{n.Arg}
	case *pg.JsonIsPredicate:
		return []*pg.Node{n.Expr}
	case *pg.SubLink:
		return []*pg.Node{n.Testexpr}
	case *pg.XmlExpr:
		return n.Args
	case *pg.FuncCall:
		if isKeywordCall(n, "timezone", "is_normalized", "position") {
			return n.Args
		}
	case *pg.SelectStmt:
		if n.LimitOption == pg.LimitOption_LIMIT_OPTION_WITH_TIES {
			return []*pg.Node{n.LimitCount}
		}
	case *pg.IndexElem:
		return []*pg.Node{n.Expr}
	case *pg.Constraint:
		if n.Contype == pg.ConstrType_CONSTR_DEFAULT {
			return []*pg.Node{n.RawExpr}
		}
	}
	return nil
}

func bareOperandsOfOperator(n *pg.A_Expr) []*pg.Node {
	operands := []*pg.Node{n.Lexpr, n.Rexpr}
	switch n.Kind {
	case pg.A_Expr_Kind_AEXPR_OP:
		// The deparser handles chains such as a + b + c, which additional nodes would make twice as deep.
		return slices.DeleteFunc(operands, func(operand *pg.Node) bool { return operand.GetAExpr() != nil })
	case pg.A_Expr_Kind_AEXPR_SIMILAR:
		return append(operands, n.Rexpr.GetFuncCall().GetArgs()...) // the pattern and the escape character
	case pg.A_Expr_Kind_AEXPR_BETWEEN, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN,
		pg.A_Expr_Kind_AEXPR_BETWEEN_SYM, pg.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		return append(operands, n.Rexpr.GetList().GetItems()...)
	default:
		return operands
	}
}

// hasOperatorSyntax reports whether an expression begins or ends with an operand, so that precedence matters next to it.
func hasOperatorSyntax(expression *pg.Node) bool {
	switch n := expression.GetNode().(type) {
	case *pg.Node_BoolExpr, *pg.Node_NullTest, *pg.Node_BooleanTest, *pg.Node_CollateClause, *pg.Node_JsonIsPredicate:
		return true
	case *pg.Node_AExpr:
		return n.AExpr.Kind != pg.A_Expr_Kind_AEXPR_NULLIF
	case *pg.Node_SubLink:
		return n.SubLink.Testexpr != nil
	case *pg.Node_XmlExpr:
		return n.XmlExpr.Op == pg.XmlExprOp_IS_DOCUMENT
	case *pg.Node_FuncCall:
		return isKeywordCall(n.FuncCall, "timezone", "is_normalized", "overlaps")
	}
	return false
}

// isKeywordCall reports whether one of the functions was called with its special syntax, such as AT TIME ZONE.
func isKeywordCall(call *pg.FuncCall, names ...string) bool {
	return call.Funcformat == pg.CoercionForm_COERCE_SQL_SYNTAX && slices.Contains(names, Last(call.Funcname))
}

// needsParenthesesBeforeSubscript is false for the expressions that the deparser prints correctly before [1] or .field.
func needsParenthesesBeforeSubscript(expression *pg.Node) bool {
	switch expression.GetNode().(type) {
	case *pg.Node_ColumnRef, *pg.Node_ParamRef, *pg.Node_AIndirection, *pg.Node_FuncCall, *pg.Node_AExpr,
		*pg.Node_TypeCast, *pg.Node_RowExpr, *pg.Node_AArrayExpr:
		return false
	}
	return true
}
