package parse

import "foreshadow/sql/ast"

func runLoad(p *reader) ast.Statement {
	return ast.RunLoad{Name: p.name(), Duration: p.after("for").typed("interval"), Params: p.with()}
}

func runDrill(p *reader) ast.Statement { return ast.RunDrill{Name: p.name(), Params: p.with()} }

func testRelease(p *reader) ast.Statement { return testClauses(p, ast.TestRelease{Script: p.text()}) }

func testSettings(p *reader) ast.Statement {
	return testClauses(p, ast.TestRelease{Settings: p.params()})
}

func testUpgrade(p *reader) ast.Statement {
	if v := p.peek().value; len(v) != 2 || v[0] == '0' { // major versions have two digits
		p.fail()
	}
	return testClauses(p, ast.TestRelease{Upgrade: int(p.id())})
}

func testClauses(p *reader, s ast.TestRelease) ast.Statement {
	if p.accept("on") {
		s.Name = p.name()
	} else {
		s.Horizon = p.after("at", "horizon").typed("interval")
	}
	s.Params = p.with()
	return s
}

func advise(p *reader) ast.Statement { return ast.Advise{Name: p.name(), Params: p.with()} }

func grantTest(p *reader) ast.Statement {
	return ast.GrantTest{Instance: p.name(), Login: p.after("to").name()}
}

func revokeTest(p *reader) ast.Statement {
	return ast.GrantTest{Instance: p.name(), Login: p.after("from").name(), Revoke: true}
}
