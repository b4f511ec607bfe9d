package parse

import "foreshadow/sql/ast"

func alterAccount(p *reader) ast.Statement {
	s := ast.AlterAccount{Account: p.name(), Reset: p.accept("reset")}
	if s.Reset {
		s.Member = p.after("password", "of").name()
	} else if s.Add = p.accept("add"); s.Add {
		s.Member, s.Person, s.Role = p.after("member").name(), optional(p, p.text, "person"), optional(p, p.name, "role")
	} else {
		s.Member = p.after("drop", "member").name()
	}
	return s
}
