package parse

import "foreshadow/sql/ast"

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
	p.expect("agent")
	s.Agent = p.valueOf(word, quotedWord, text) // a string allows dashes, as in shop-1
	if s.Change != ast.DropAgent {
		p.expect("address")
		s.Address = p.text()
	}
	for s.Change == ast.AddAgent && p.accept(",") {
		agent := p.valueOf(word, quotedWord, text)
		p.expect("address")
		s.More = append(s.More, ast.AgentAddress{Agent: agent, Address: p.text()})
	}
	return s
}
