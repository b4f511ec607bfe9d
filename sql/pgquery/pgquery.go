// Package pgquery is the only caller of PostgreSQL's parser, scanner and deparser in pg_query. That C code recurses
// without checking its stack and cannot be interrupted, so every function here bounds the depth and the size of its
// input first and returns SQLSTATE 54001 beyond the limits. Other packages use only pg_query's node types.
package pgquery

import (
	pg "github.com/pganalyze/pg_query_go/v6"
	"github.com/pganalyze/pg_query_go/v6/parser"
	"google.golang.org/protobuf/proto"
)

// maxMessages bounds the depth of a tree for the deparser. A level of an expression is two protobuf messages.
const maxMessages = 2*MaxDepth + 100

// Parse returns the syntax trees of the statements in a text. A syntax error is a *parser.Error.
func Parse(sql string) (*pg.ParseResult, error) {
	if err := Check(sql); err != nil {
		return nil, err
	}
	encoded, err := parser.ParseToProtobuf(sql)
	if err != nil {
		return nil, err
	}
	tree := &pg.ParseResult{}
	// Check has bounded the depth, but one level can be many protobuf messages.
	return tree, proto.UnmarshalOptions{RecursionLimit: 20 * MaxDepth}.Unmarshal(encoded, tree)
}

// Scan returns the tokens of a text.
func Scan(sql string) (*pg.ScanResult, error) {
	if err := Check(sql); err != nil {
		return nil, err
	}
	return pg.Scan(sql)
}

// Split returns the statements of a script without the white space around them. It does not check their syntax.
func Split(sql string) ([]string, error) {
	if err := Check(sql); err != nil {
		return nil, err
	}
	return pg.SplitWithScanner(sql, true)
}

// Normalize replaces the constants in a text with parameters.
func Normalize(sql string) (string, error) {
	if err := Check(sql); err != nil {
		return "", err
	}
	return pg.Normalize(sql)
}

// Deparse prints a tree. The tree may be deeper than any text that was parsed, because views are expanded in it.
func Deparse(tree *pg.ParseResult) (string, error) {
	encoded, err := proto.Marshal(tree)
	if err != nil {
		return "", err
	}
	bounded := proto.UnmarshalOptions{RecursionLimit: maxMessages}
	if len(encoded) > 2*maxMessages && bounded.Unmarshal(encoded, &pg.ParseResult{}) != nil {
		return "", errTooDeep
	}
	return parser.DeparseFromProtobuf(encoded)
}
