package parse

import "foreshadow/sql/ast"

func grantTest(p *reader) ast.Statement {
	return ast.GrantTest{Instance: p.name(), Login: p.after("to").name()}
}

func revokeTest(p *reader) ast.Statement {
	return ast.GrantTest{Instance: p.name(), Login: p.after("from").name(), Revoke: true}
}
