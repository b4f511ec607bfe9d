package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"

	"github.com/jackc/pgx/v5/pgconn"
)

// leaf is one scalar in a value converted to JSON: an object member, an array element, or the value itself. Parameters
// of the same call and column get the same leaf, so that doc ->> $1 = $2 finds its row.
type leaf struct {
	path     []string // keys and indexes
	value    []byte
	document []byte // the smallest document that contains the leaf
}

func leafOf(text []byte, d draw) (l leaf) {
	var node any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&node) == nil {
		l.document, _ = json.Marshal(l.descend(node, d)) // cannot fail
	}
	return l
}

// descend walks to a random leaf, and returns node without all other leaves.
func (l *leaf) descend(node any, d draw) any {
	d = d.next(1)
	switch n := node.(type) {
	case map[string]any:
		if len(n) > 0 {
			key := slices.Sorted(maps.Keys(n))[uint64(d)%uint64(len(n))]
			l.path = append(l.path, key)
			return map[string]any{key: l.descend(n[key], d)}
		}
	case []any:
		if len(n) > 0 {
			i := uint64(d) % uint64(len(n))
			l.path = append(l.path, strconv.FormatUint(i, 10))
			return []any{l.descend(n[i], d)}
		}
	case nil:
	default:
		l.value = fmt.Append(nil, n)
	}
	return node
}

// searches reports whether an operator searches for its operand in a value or compares it with a part of one.
func searches(operator string) bool { return strings.ContainsAny(operator, "=<>@&?~") }

// parts lists the sources for a parameter that is a part of a column's value. The operator determines the most likely
// part.
func (r *recipe) parts(m *mention, c *column, p statement.Parameter, typ *paramType) []source {
	op, depth := p.Operator, p.Element
	if !searches(op) && p.Place == statement.Part && (typ.category != "S" || op == "||") {
		return nil // arithmetic or a function option
	}
	p.Element = 0
	expression := "to_jsonb(" + quote.Ident(c.name) + ")"
	whole := first(r.fromRow(m, p, expression), m.anyRow(p, expression))
	part := func(of func(leaf) []byte) source { return func(d draw) []byte { return of(leafOf(whole(d), d)) } }
	value := part(func(l leaf) []byte { return l.value })
	key := part(func(l leaf) []byte {
		if len(l.path) == 0 {
			return nil
		}
		return []byte(l.path[min(depth, len(l.path)-1)])
	})

	switch {
	case strings.HasPrefix(op, "#>"):
		return []source{part(func(l leaf) []byte { return []byte(quote.Array(l.path)) })}
	case document(typ.name):
		return []source{part(func(l leaf) []byte { return l.document })}
	case typ.category == "A" && strings.HasPrefix(op, "?"):
		return []source{asArray(key), asArray(value)}
	case typ.category == "A":
		return []source{asArray(value)}
	case strings.HasPrefix(op, "->") || op == "?":
		return []source{key, value}
	case p.Place == statement.Pattern || strings.Contains(op, "~"):
		return patterns(op, value)
	case op == "@@":
		return []source{word(value)}
	case searches(op):
		return []source{value, word(value)}
	}
	return []source{typ.constants[0], word(value), value, key}
}

var words = regexp.MustCompile(`\pL[\pL\pN]{2,}`)

func word(text source) source {
	return func(d draw) []byte {
		all := words.FindAll(text(d), 50)
		if len(all) == 0 {
			return nil
		}
		return all[d.number(unrelatedRow)%uint64(len(all))]
	}
}

var special = regexp.MustCompile(`[][\\%_.*+?(){}|^$]`)

// patterns lists sources of patterns for a short prefix of a value, a word in it, and a prefix of random length.
func patterns(operator string, value source) []source {
	start, rest := "^", "" // for a regular expression
	if strings.Contains(operator, "~~") || !strings.Contains(operator, "~") {
		start, rest = "", "%"
	}
	pattern := func(before string, text source, length func(draw) int) source {
		return func(d draw) []byte {
			v := []rune(string(text(d)))
			return []byte(before + special.ReplaceAllString(string(v[:min(len(v), length(d))]), `\$0`) + rest)
		}
	}
	return []source{pattern(start, value, func(draw) int { return 4 }),
		pattern(rest, first(word(value), value), func(draw) int { return 40 }),
		pattern(start, value, func(d draw) int { return 1 + int(40*d.share(unrelatedRow, 3)*d.share(unrelatedRow, 4)) })}
}

// languages lists text search configurations. Those of the statement's tables come first, so that their indexes are used.
func (r *recipe) languages(ctx context.Context, conn *pgconn.PgConn) (out []source) {
	for _, m := range r.mentions {
		if m.table != nil {
			out = append(out, constants(m.table.languages...)...)
		}
	}
	for _, row := range query(ctx, conn, "SHOW default_text_search_config") {
		out = append(out, always(string(row[0])))
	}
	return append(out, always("simple"))
}
