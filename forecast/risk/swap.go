package risk

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/sql/lexer"
	"foreshadow/sql/online"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/references"
)

// saferType suggests backfilling a second column and then swapping it with the first. The statement's other changes of type
// that need a rewrite share that backfill.
func (a *alteration) saferType(c *pg.AlterTableCmd, col Column) {
	if a.isMoved(c) {
		return
	}

	var change online.TypeChange
	var others []*pg.Node
	for _, n := range a.cmds {
		cmd := n.GetAlterTableCmd()
		old, exists := a.r.column(cmd.Name)
		if cmd.Subtype != pg.AlterTableType_AT_AlterColumnType || !exists {
			continue
		}
		def := cmd.Def.GetColumnDef()
		to, mod := a.catalog.target(def.TypeName)
		switch {
		case !a.catalog.rewrites(old, to, mod, def) || to.Kind == "d":
			continue
		case a.touched(cmd):
			a.apart = true
			return
		case to.OID == old.Type && mod == old.Mod:
			a.step.note("the type stays the same, so an UPDATE in batches has the same result")
			return
		}

		column := online.Column{Table: a.r.OID, Name: old.Name, Type: typeText(def)}
		if def.RawDefault != nil {
			column.Using = expression(ofNew(def.RawDefault))
		}
		change.Columns = append(change.Columns, column)
		if cmd != c {
			others = append(others, n)
		}
	}

	a.moved = append(a.moved, others...)
	if len(others) > 0 || a.r.Columns[len(a.r.Columns)-1].Number != col.Number {
		a.step.Last = a.r
	}
	to, _ := a.catalog.target(c.Def.GetColumnDef().TypeName)

	var script typeScript
	err := errors.ErrUnsupported
	if a.catalog.writeTypeChange != nil {
		script, err = a.catalog.writeTypeChange(change, a.r.Name+"."+col.Name)
	}
	isHidden := func(oid uint32) bool { return slices.Contains(a.catalog.Hidden, oid) }
	if err != nil || slices.ContainsFunc(script.Relations, isHidden) {
		a.step.suggest("-- fill a new column in batches and switch to it; no script is shown, " +
			"because not all that depends on the column could be read")
		return
	}

	statements := splitScript(online.WithCleanup(script.SQL, script.Cleanup))
	a.step.suggest(statements...)
	a.step.scriptLength = len(statements)
	for _, holder := range script.holders {
		if to.Name == "int8" && !isHidden(holder.Relation) && (holder.Relation != a.r.OID || holder.Name != col.Name) {
			a.step.note(holder.Label + " references the column, and needs bigint too")
		}
	}
}

// typeScript is the script for a type change, with the small integer columns that hold the same keys.
type typeScript struct {
	online.Script
	holders []*references.Column
}

// writeTypeChange runs the generator in a session whose settings belong to the user, and restores them.
func writeTypeChange(ctx context.Context, query querier, c online.TypeChange, label string) (s typeScript, err error) {
	const exchange = `SELECT pg_catalog.json_object_agg(key, old)::pg_catalog.text
		FROM pg_catalog.json_each_text($1::pg_catalog.json), pg_catalog.current_setting(key) old
		WHERE pg_catalog.set_config(key, value, old IS NULL) IS NOT NULL` // using old makes it the earlier call
	text := func(ctx context.Context, sql string, args ...string) (string, error) {
		rows, err := query(ctx, sql, args...)
		if err != nil {
			return "", err
		}
		return *rows[0][0], nil
	}

	settings, err := text(ctx, exchange,
		`{"search_path": "pg_catalog, pg_temp", "DateStyle": "ISO", "jit": "off", "enable_seqscan": "on"}`)
	if err != nil {
		return s, err
	}
	defer func() {
		_, failure := text(ctx, exchange, settings)
		err = errors.Join(err, failure)
	}()

	if s.Script, err = c.Write(ctx, text); err != nil {
		return s, err
	}
	columns, err := text(ctx, strings.ReplaceAll(references.GraphSQL, "{withheld}", "0"))
	if err != nil {
		return s, err
	}
	graph, err := references.ParseGraph(columns)
	s.holders = graph.Holders(label, math.MaxInt32)
	return s, err
}

// splitScript returns the statements of a script, each with the comments before it, and any final comments.
func splitScript(script string) (parts []string) {
	for before, statement := range lexer.Statements(script) {
		if part := strings.TrimSpace(before + statement); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// touched reports whether other subcommands affect the same column.
func (a *alteration) touched(c *pg.AlterTableCmd) bool {
	return slices.ContainsFunc(a.cmds, func(n *pg.Node) bool {
		other, words := n.GetAlterTableCmd(), collect(nodes[*pg.String](n), (*pg.String).GetSval)
		return other != c && (other.Name == c.Name || slices.Contains(words, c.Name))
	})
}

// ofNew rewrites an expression's columns to refer to a trigger's NEW row.
func ofNew(expr *pg.Node) *pg.Node {
	expr = proto.CloneOf(expr)
	pgquery.Each(expr, func(c *pg.ColumnRef) {
		c.Fields = pgquery.ColumnRef("new", pgquery.Last(c.Fields)).GetColumnRef().Fields
	})
	return expr
}
