package parse

import (
	"strings"

	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// actions lists the statements that a policy may run, in addition to NOTIFY.
var actions = []row{
	{"create predictive instance", createInstance},
	{"test release", testRelease},
	{"run load on", runLoad},
	{"run drill on", runDrill},
	{"create snapshot", createSnapshot},
	{"alter predictive instance", alterInstance},
}

// Action parses the stored text of a policy's DO clause.
func Action(do string) (st ast.Statement, notice string, err error) {
	sql := "DO " + do
	p := &reader{sql: sql, tokens: unterminated(lex(sql))}
	_, st, notice = p.action()
	if err := p.finish(); err != nil {
		return nil, "", err
	}
	return st, notice, nil
}

// action parses a DO clause. do is its exact text, which both accounts approve. For NOTIFY, st is nil and notice is the
// message.
func (p *reader) action() (do string, st ast.Statement, notice string) {
	p.expect("do")
	if p.err != nil || p.peek().kind == end {
		p.fail()
		return "", nil, ""
	}

	first, last := p.tokens[0], p.tokens[len(p.tokens)-2]
	do = p.sql[first.at : last.at+len(last.raw)]
	if p.accept("notify") {
		if p.peek().kind != end {
			notice = p.text()
		}
		return do, nil, notice
	}

	var allowed []string
	for _, a := range actions {
		if p.accept(strings.Fields(a.lead)...) {
			return do, a.rule(p), ""
		}
		allowed = append(allowed, strings.ToUpper(a.lead))
	}
	p.err = sqlerr.New(sqlerr.FeatureNotSupported, "a policy cannot run this statement").
		WithHint("Write one of these after DO: %s, NOTIFY.", strings.Join(allowed, ", ")).At(position(p.sql, first.at))
	return "", nil, ""
}
