// Package pgquery is the only caller of PostgreSQL's parser, scanner and deparser in pg_query. That C code recurses
// without checking its stack and cannot be interrupted, so every function here bounds the depth and the size of its
// input first and returns SQLSTATE 54001 beyond the limits. Other packages use only pg_query's node types.
package pgquery

import (
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"github.com/pganalyze/pg_query_go/v6/parser"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/quote"
)

// Parse returns the syntax trees of the statements in a text. A syntax error is a *parser.Error.
func Parse(sql string) (*pg.ParseResult, error) {
	if err := Check(sql); err != nil {
		return nil, err
	}
	encoded, err := parser.ParseToProtobuf(sql)
	if err != nil {
		return nil, explainNewerSyntax(sql, err)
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

// Tokens is like Scan, but omits comments.
func Tokens(sql string) ([]*pg.ScanToken, error) {
	scan, err := Scan(sql)
	return slices.DeleteFunc(scan.GetTokens(), func(t *pg.ScanToken) bool {
		return t.Token == pg.Token_SQL_COMMENT || t.Token == pg.Token_C_COMMENT
	}), err
}

// First returns the tree of the first statement in a text. It returns nil if there is none or the text is invalid.
func First(sql string) *pg.Node {
	if tree, err := Parse(sql); err == nil && len(tree.Stmts) > 0 {
		return tree.Stmts[0].Stmt
	}
	return nil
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

// Fingerprint returns the same string for statements that differ only in their constants, parameters, aliases and the
// lengths of their lists.
func Fingerprint(sql string) (string, error) {
	if err := Check(sql); err != nil {
		return "", err
	}
	return pg.Fingerprint(sql)
}

// Ident quotes an identifier only if PostgreSQL requires it.
func Ident(name string) string {
	if t, _ := Tokens(name); len(t) != 1 || t[0].KeywordKind > pg.KeywordKind_UNRESERVED_KEYWORD {
		return quote.Ident(name)
	}
	return quote.IdentIfNeeded(name)
}
