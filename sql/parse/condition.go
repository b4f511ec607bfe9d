package parse

import (
	"strings"

	"foreshadow/sql/ast"
)

// condition parses a WHEN clause, including WITHIN.
func (p *reader) condition() *ast.Condition {
	var c ast.Condition
	switch {
	case p.accept("limit"):
		c.Kind, c.Value = "limit", p.object()
		if p.accept("of") {
			c.Object = p.object()
		}
		p.expect("reached")
	case p.accept("volume"):
		c.Kind = "volume"
		p.expect("(")
		c.Object = p.object()
		if p.accept(",") {
			c.Measure = p.object()
		}
		p.expect(")", ">")
		c.Value = p.quantity()
	case p.accept("load"):
		c.Kind, c.Measure = "load", p.object()
		p.expect(">")
		c.Value = p.quantity()
	case p.accept("risk"):
		c.Kind, c.Object = "risk", p.text()
		p.expect("is")
		if c.Value = "careful"; !p.accept(c.Value) {
			c.Value = "dangerous"
			p.expect(c.Value)
		}
	case p.accept("plan_changes"):
		c.Kind = "plan_changes"
		p.expect("in")
		c.Object = p.object()
		if p.accept(">") {
			c.Value = p.quantity()
		}
	default:
		p.err = unexpected(p.sql, p.peek()).
			WithHint("A condition begins with LIMIT, VOLUME, LOAD, RISK or PLAN_CHANGES.")
	}
	p.expect("within")
	c.Within = p.typed("interval")
	return &c
}

// object reads a string, or a name optionally qualified by schema and table.
func (p *reader) object() string {
	if p.peek().kind == text {
		return p.text()
	}
	return strings.Join(p.qualified(1, 3), ".")
}

// quantity takes a number, or a string that may have a unit.
func (p *reader) quantity() string { return p.valueOf(number, text) }
