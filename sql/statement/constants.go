package statement

import (
	"fmt"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/pgquery"
)

// maxConstants limits the constants that Parameterize replaces. A statement with more is a bulk load.
const maxConstants = 1000

// constant is a string or a number in a text.
type constant struct {
	from, to int
	value    string
}

// Parameterize replaces the constants that are compared with a column, or stored in one, by further parameters. It
// returns their values by number. Other constants remain, such as limits, patterns, JSON keys and intervals.
func Parameterize(text string) (string, map[int]string) {
	all, firstNumber := findConstants(text)
	if len(all) > maxConstants {
		return text, nil
	}
	withAll, _ := replaceConstants(text, all, firstNumber)
	s, err := Parse(withAll)
	if err != nil {
		return text, nil
	}

	var chosen []constant
	for _, p := range s.Parameters {
		isValue := slices.Contains([]Place{Equal, In, Range, Insert, Set}, p.Place) && p.Distance == "" && !p.Negated
		if p.Number >= firstNumber && isValue && (p.Column != "" || p.Ordinal > 0) {
			chosen = append(chosen, all[p.Number-firstNumber])
		}
	}
	return replaceConstants(text, chosen, firstNumber)
}

// findConstants returns the constants in the order of the text, and the first unused parameter number.
func findConstants(text string) (constants []constant, firstNumber int) {
	x := editor{text: text}
	x.tokens, _ = pgquery.Tokens(text) // First also rejects a text that cannot be scanned
	firstNumber = 1
	root := pgquery.First(text)
	if root == nil {
		return nil, firstNumber
	}

	pgquery.Walk(root, func(m proto.Message) bool {
		switch n := m.(type) {
		case *pg.TypeName: // its modifiers must be constants
			return false
		case *pg.ParamRef:
			firstNumber = max(firstNumber, int(n.Number)+1)
		case *pg.A_Const:
			if c, ok := x.constantOf(n); ok {
				constants = append(constants, c)
			}
		}
		return true
	})
	slices.SortFunc(constants, func(a, b constant) int { return a.from - b.from })
	return slices.Compact(constants), firstNumber
}

// constantOf locates a node. The parser also makes constants of keywords, as in EXTRACT(year FROM ...).
func (x *editor) constantOf(n *pg.A_Const) (constant, bool) {
	i := x.token(int(n.Location))
	if x.word(i) == "-" {
		i++
	}
	if n.Location < 0 || i >= len(x.tokens) {
		return constant{}, false
	}

	c := constant{from: int(n.Location), to: int(x.tokens[i].End), value: constantValue(n)}
	return c, slices.Contains([]pg.Token{pg.Token_SCONST, pg.Token_ICONST, pg.Token_FCONST}, x.tokens[i].Token)
}

func replaceConstants(text string, constants []constant, firstNumber int) (string, map[int]string) {
	x := editor{text: text}
	values := map[int]string{}
	for i, c := range constants {
		x.replace(c.from, c.to, fmt.Sprintf(" $%d", firstNumber+i))
		values[firstNumber+i] = c.value
	}
	return x.edited(), values
}
