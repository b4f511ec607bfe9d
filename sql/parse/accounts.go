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

// alterKey parses only the forms with KEY; alterAccount parses the others.
func alterKey(p *reader) ast.Statement {
	s := ast.AlterKey{Account: p.name(), Add: p.accept("add")}
	if !s.Add && !p.accept("drop") || !p.accept("key") {
		return nil
	}
	s.Key, s.Member = p.text(), p.after("for").name()
	return s
}

// setPassword reads only the form that changes a password; any other ALTER ROLE is PostgreSQL's.
func setPassword(p *reader) ast.Statement {
	if t := p.peek(); t.kind != word && t.kind != quotedWord {
		return nil
	}
	s := ast.SetPassword{Login: p.name()}
	p.accept("with")
	p.accept("encrypted")
	if !p.accept("password") {
		return nil
	}
	s.Verifier = p.text()
	return s
}

func alterCluster(p *reader) ast.Statement {
	s := ast.AlterCluster{}
	switch {
	case p.accept("reset", "time"):
		s.Change = ast.ResetTime
		return s
	case p.accept("drop"):
		s.Change = ast.DropAgent
	case p.accept("alter"):
		s.Change = ast.MoveAgent
	default:
		p.expect("add")
	}
	s.Agent = p.after("agent").valueOf(word, quotedWord, text) // a string allows dashes, as in shop-1
	if s.Change != ast.DropAgent {
		s.Address = p.after("address").text()
	}
	for s.Change == ast.AddAgent && p.accept(",") {
		agent := p.valueOf(word, quotedWord, text)
		s.More = append(s.More, ast.AgentAddress{Agent: agent, Address: p.after("address").text()})
	}
	return s
}

func requireSignatures(p *reader) ast.Statement {
	s := ast.RequireSignatures{Required: !p.accept("no")}
	p.expect("signatures")
	return s
}
