package facts

import (
	"maps"
	"slices"

	pg "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"foreshadow/agent/orchestrator/difference"
	"foreshadow/forecast/risk"
	"foreshadow/sql/lexer"
	"foreshadow/sql/pgquery"
)

// Parse returns the facts that the text of a step shows. routines has the names of the database's own functions and
// procedures, whose statements are unknown.
func Parse(sql string, routines Names) Step {
	p := parser{Step: newStep(), routines: routines}
	p.addScript(sql)
	return p.Step
}

type parser struct {
	Step
	routines Names
	depth    int // of DO blocks and EXECUTE
}

func (p *parser) addScript(sql string) {
	for _, text := range lexer.Statements(sql) {
		if tokens := significantTokens(text); len(tokens) > 0 {
			p.addStatement(text[:tokens[len(tokens)-1].To])
		}
	}
}

func (p *parser) addStatement(sql string) {
	node := pgquery.First(sql)
	if block := node.GetDoStmt(); block != nil {
		p.addBlock(block)
		return
	}
	if node == nil && !isDDL(sql) { // the parser lacks the newest forms of DDL, but the server logs them
		p.markOpaque(sql)
		return
	}

	maps.Copy(p.Names, difference.NamesIn(sql))
	p.IsUnconfined = p.IsUnconfined || !isConfined(pgquery.Content(node))
	statement := Statement{SQL: sql}
	switch n := pgquery.Content(node).(type) {
	case *pg.SelectStmt, *pg.InsertStmt, *pg.UpdateStmt, *pg.DeleteStmt, *pg.MergeStmt:
		statement.HasPlan = true
		statement.HasSubquery = hasSubquery(n)
		statement.HasNotIn = hasNotIn(n)
		p.addQuery(sql, n)
	case *pg.CreateTableAsStmt:
		statement.HasPlan = true
		statement.HasSubquery = hasSubquery(n)
		statement.HasNotIn = hasNotIn(n)
		p.addQuery(sql, n.Query)
	case *pg.CallStmt, *pg.ExecuteStmt:
		p.markOpaque(sql)
	case *pg.CopyStmt, *pg.DeclareCursorStmt, *pg.PrepareStmt:
		p.addQuery(sql, n)
	case *pg.ClusterStmt, *pg.ReindexStmt, *pg.RefreshMatViewStmt:
		maps.Copy(p.UsedTables, difference.NamesIn(sql))
	case *pg.VacuumStmt:
		if n.IsVacuumcmd {
			maps.Copy(p.UsedTables, difference.NamesIn(sql))
		}
	case *pg.AlterTableStmt:
		p.addConversions(n)
	case *pg.VariableSetStmt:
		p.addSetting(n)
	case *pg.AlterDatabaseSetStmt, *pg.AlterRoleSetStmt, *pg.CreateCastStmt:
		p.AffectsAll = true
	}
	p.Statements = append(p.Statements, statement)
}

// addQuery records the tables that a statement reads and writes, also in its subqueries and its WITH clause.
func (p *parser) addQuery(sql string, statement proto.Message) {
	targets := map[*pg.RangeVar]bool{} // of plain inserts, which do not depend on the existing rows
	pgquery.Each(statement, func(node proto.Message) {
		isCounted := node == statement && p.depth == 0
		switch n := node.(type) {
		case *pg.InsertStmt:
			assigned := assignedColumns(n.GetOnConflictClause().GetTargetList())
			targets[n.Relation] = assigned == nil
			p.addWrite(n, n.Relation, nil, Write{Inserts: true, Assigned: assigned})
		case *pg.UpdateStmt:
			p.addWrite(n, n.Relation, n.WhereClause, Write{Assigned: assignedColumns(n.TargetList), IsCounted: isCounted})
		case *pg.DeleteStmt:
			p.addWrite(n, n.Relation, n.WhereClause, Write{Deletes: true, IsCounted: isCounted})
		case *pg.MergeStmt:
			p.addWrite(n, n.Relation, n.JoinCondition, mergeActions(n))
		case *pg.CopyStmt:
			if n.IsFrom {
				targets[n.Relation] = true
				p.addWrite(n, n.Relation, nil, Write{Inserts: true})
			}
		case *pg.RangeVar:
			if !targets[n] {
				p.UsedTables[n.Relname] = true
			}
		case *pg.SelectStmt:
			p.HasLimit = p.HasLimit || n.LimitCount != nil
		case *pg.FuncCall:
			p.addCall(sql, n)
		}
	})
}

func (p *parser) addWrite(statement proto.Message, table *pg.RangeVar, condition *pg.Node, w Write) {
	w.Table = table.Relname
	w.Reads = columnsIn(statement)
	w.SelectsBy = columnsIn(condition)
	p.Writes = append(p.Writes, w)
}

func (p *parser) addCall(sql string, call *pg.FuncCall) {
	name := pgquery.Last(call.Funcname)
	if p.routines[name] {
		p.markOpaque(sql)
	}
	if name == "setval" {
		p.IsUnconfined = true
	}
	if name == "set_config" && len(call.Args) == 3 && call.Args[0].GetAConst().GetSval().GetSval() == "lock_timeout" {
		isLocal := call.Args[2].GetAConst().GetBoolval()
		p.addSetting(&pg.VariableSetStmt{Name: "lock_timeout", Args: call.Args[1:2], IsLocal: isLocal == nil || isLocal.Boolval})
	}
}

func (p *parser) addSetting(set *pg.VariableSetStmt) {
	p.SetsRole = p.SetsRole || set.Name == "role"
	if set.Name == "lock_timeout" || set.Kind == pg.VariableSetKind_VAR_RESET_ALL {
		p.LockTimeout = &TimeoutSetting{Seconds: risk.LockTimeoutAfter(set, 0), IsLocal: set.IsLocal}
	}
}

// addConversions records the changes of type that compute new values. The catalog does not keep their expressions.
func (p *parser) addConversions(alter *pg.AlterTableStmt) {
	for _, node := range alter.Cmds {
		command := node.GetAlterTableCmd()
		using := command.GetDef().GetColumnDef().GetRawDefault()
		operand := pgquery.Last(pgquery.Uncast(using).GetColumnRef().GetFields())
		if command.GetSubtype() != pg.AlterTableType_AT_AlterColumnType || using == nil || operand == command.Name {
			continue
		}

		p.Converted[command.Name] = true
		columns := append(slices.Sorted(maps.Keys(columnsIn(using))), command.Name)
		p.Validations = append(p.Validations, Validation{Table: alter.Relation.Relname, Columns: columns})
	}
}

func mergeActions(merge *pg.MergeStmt) (w Write) {
	for _, node := range merge.MergeWhenClauses {
		switch clause := node.GetMergeWhenClause(); clause.CommandType {
		case pg.CmdType_CMD_INSERT:
			w.Inserts = true
		case pg.CmdType_CMD_DELETE:
			w.Deletes = true
		default:
			w.Assigned = append(w.Assigned, assignedColumns(clause.TargetList)...)
		}
	}
	return w
}

func assignedColumns(targets []*pg.Node) (columns []string) {
	for _, target := range targets {
		columns = append(columns, target.GetResTarget().GetName())
	}
	return columns
}

func columnsIn(node proto.Message) Names {
	names := Names{}
	pgquery.Each(node, func(column *pg.ColumnRef) {
		if name := pgquery.Last(column.Fields); name != "" {
			names[name] = true
		}
	})
	return names
}

func hasNotIn(statement proto.Message) (found bool) {
	pgquery.Each(statement, func(e *pg.BoolExpr) {
		isNegation := e.Boolop == pg.BoolExprType_NOT_EXPR
		found = found || isNegation && e.Args[0].GetSubLink().GetSubLinkType() == pg.SubLinkType_ANY_SUBLINK
	})
	return found
}

func hasSubquery(statement proto.Message) (found bool) {
	pgquery.Each(statement, func(*pg.SubLink) { found = true })
	return found
}
