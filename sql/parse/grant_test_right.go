package parse

import "foreshadow/sql/ast"

func grantTest(p *reader) ast.Statement {
	instance := p.name()
	p.expect("to")
	return ast.GrantTest{Instance: instance, Login: p.name()}
}

func revokeTest(p *reader) ast.Statement {
	instance := p.name()
	p.expect("from")
	return ast.GrantTest{Instance: instance, Login: p.name(), Revoke: true}
}
