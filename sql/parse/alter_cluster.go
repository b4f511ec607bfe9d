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
