package parse

import "foreshadow/sql/ast"

func initializeModel(p *reader) ast.Statement {
	return ast.InitializeModel{Source: p.source("for"), Params: p.with()}
}

func alterModel(p *reader) ast.Statement { return ast.AlterModel{Params: p.after("set").params()} }

func activateInstances(p *reader) ast.Statement {
	return ast.ActivateInstances{Active: true, Source: p.source("for")}
}

func deactivateInstances(p *reader) ast.Statement {
	return ast.ActivateInstances{Source: p.source("for")}
}

func createInstance(p *reader) ast.Statement {
	s := ast.CreateInstance{IfNotExists: p.ifClause("not", "exists"), Name: p.name(), Source: p.source("from")}
	switch {
	case p.accept("at", "horizon"):
		s.Horizon = p.typed("interval")
	case p.accept("as", "of"):
		s.AsOf = p.typed("timestamptz", "timestamp", "pg_lsn")
	}
	s.Params = p.with()
	return s
}

func alterInstance(p *reader) ast.Statement {
	return ast.AlterInstance{IfExists: p.ifClause("exists"), Name: p.name(), Params: p.after("set").params()}
}

func dropInstance(p *reader) ast.Statement {
	return ast.DropInstance{IfExists: p.ifClause("exists"), Name: p.name()}
}

func switchOver(p *reader) ast.Statement { return ast.SwitchOver{Name: p.name(), Params: p.with()} }

func maskColumn(p *reader) ast.Statement   { return maskRules(p, false) }
func unmaskColumn(p *reader) ast.Statement { return maskRules(p, true) }

// maskRules reads the list of rules. The leading words of the first one have been read.
func maskRules(p *reader, remove bool) ast.Statement {
	var s ast.MaskColumn
	for {
		s.Rules = append(s.Rules, maskRule(p, remove))
		if !p.accept(",") {
			return s
		}
		if remove = p.accept("unmask"); !remove {
			p.expect("mask")
		}
		p.expect("column")
	}
}

func maskRule(p *reader, remove bool) ast.MaskRule {
	r := ast.MaskRule{Column: p.qualified(2, 3), Remove: remove}
	if remove || !p.accept("using") {
		return r
	}
	r.Method = p.name()
	for k := p.peek().kind; k == text || k == number || p.next("-"); k = p.peek().kind {
		r.Arguments = append(r.Arguments, p.value())
		if p.next(",", "mask") || p.next(",", "unmask") || !p.accept(",") {
			return r
		}
	}
	if len(r.Arguments) > 0 { // trailing comma
		p.fail()
	}
	return r
}
