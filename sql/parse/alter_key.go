package parse

import "foreshadow/sql/ast"

// alterKey parses only the forms with KEY; alterAccount parses the others.
func alterKey(p *reader) ast.Statement {
	s := ast.AlterKey{Account: p.name(), Add: p.accept("add")}
	if !s.Add && !p.accept("drop") || !p.accept("key") {
		return nil
	}
	s.Key, s.Member = p.text(), p.after("for").name()
	return s
}
