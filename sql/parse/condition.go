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
		c.Kind, c.Value, c.Object = "limit", p.object(), optional(p, p.object, "of")
		p.expect("reached")
	case p.accept("volume"):
		c.Kind, c.Object, c.Measure = "volume", p.after("(").object(), optional(p, p.object, ",")
		c.Value = p.after(")", ">").quantity()
	case p.accept("load"):
		c.Kind, c.Measure, c.Value = "load", p.object(), p.after(">").quantity()
	case p.accept("risk"):
		c.Kind, c.Object = "risk", p.text()
		p.expect("is")
		if c.Value = "careful"; !p.accept(c.Value) {
			c.Value = "dangerous"
			p.expect(c.Value)
		}
	case p.accept("plan_changes"):
		c.Kind, c.Object, c.Value = "plan_changes", p.after("in").object(), optional(p, p.quantity, ">")
	default:
		p.err = unexpected(p.sql, p.peek()).
			WithHint("A condition begins with LIMIT, VOLUME, LOAD, RISK or PLAN_CHANGES.")
	}
	c.Within = p.after("within").typed("interval")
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
