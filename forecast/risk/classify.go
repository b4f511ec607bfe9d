package risk

import (
	"strings"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// classifier applies rules to determine the effects of a script's statements, in order.
type classifier struct {
	catalog *Catalog        // state before the statement
	made    map[string]bool // names that the script creates or removes; their absence is not a user error
	lost    bool            // an earlier statement failed or was skipped, so any name may be missing
	st      *statement
	step    *Step
	err     error // the first unknown name that the user must correct
}

// Classify derives the effects of each statement from rules alone, all with the same catalog. Unknown names are
// errors unless the script creates them.
func (s *Script) Classify(c *Catalog) ([]Step, error) {
	k := &classifier{catalog: c, made: map[string]bool{}}
	var steps []Step
	for i, at := range s.places() {
		st := s.statements[i]
		if isAuxiliary(st.node) {
			continue
		}
		step := Step{Text: st.text, Group: at.group, GivesUp: at.givesUp}
		if err := k.classify(st, &step); err != nil {
			return nil, err
		}
		step.order()
		steps = append(steps, step)
	}
	return steps, nil
}

func (k *classifier) classify(st *statement, step *Step) error {
	k.st, k.step, k.err = st, step, nil
	step.Command = commandOf(st.node)
	switch s := st.node.Node.(type) {
	case *pg.Node_AlterTableStmt:
		k.alterTable(s.AlterTableStmt)
	case *pg.Node_IndexStmt:
		k.createIndex(s.IndexStmt)
	case *pg.Node_ReindexStmt:
		k.reindex(s.ReindexStmt)
	case *pg.Node_DropStmt:
		k.drop(s.DropStmt)
	case *pg.Node_RenameStmt:
		k.rename(s.RenameStmt)
	case *pg.Node_AlterObjectSchemaStmt:
		k.setSchema(s.AlterObjectSchemaStmt)
	case *pg.Node_CreateStmt:
		k.createTable(s.CreateStmt)
	case *pg.Node_CreateTableAsStmt:
		k.made[key(s.CreateTableAsStmt.Into.GetRel())] = true
		step.locks(AccessShare, k.catalog.mentioned(st.node)...)
	case *pg.Node_ViewStmt:
		k.createView(s.ViewStmt)
	case *pg.Node_RefreshMatViewStmt:
		k.refresh(s.RefreshMatViewStmt)
	case *pg.Node_TruncateStmt:
		k.truncate(s.TruncateStmt)
	case *pg.Node_ClusterStmt:
		if s.ClusterStmt.Relation == nil {
			k.everyTable()
		} else {
			k.rewriteWhole(k.rel(s.ClusterStmt.Relation, false))
		}
	case *pg.Node_VacuumStmt:
		k.vacuum(s.VacuumStmt)
	case *pg.Node_CreateTrigStmt:
		k.createTrigger(s.CreateTrigStmt)
	case *pg.Node_RuleStmt:
		step.locks(AccessExclusive, k.rel(s.RuleStmt.Relation, false))
	case *pg.Node_CreatePolicyStmt:
		step.locks(AccessExclusive, k.rel(s.CreatePolicyStmt.Table, false))
	case *pg.Node_AlterPolicyStmt:
		step.locks(AccessExclusive, k.rel(s.AlterPolicyStmt.Table, false))
	case *pg.Node_CreateStatsStmt:
		for _, t := range s.CreateStatsStmt.Relations {
			step.locks(ShareUpdateExclusive, k.rel(t.GetRangeVar(), false))
		}
	case *pg.Node_CommentStmt:
		for _, name := range dropped(s.CommentStmt.Objtype, s.CommentStmt.Object) {
			step.locks(ShareUpdateExclusive, k.find(name, -1, false))
		}
	case *pg.Node_AlterDomainStmt:
		k.alterDomain(s.AlterDomainStmt)
	case *pg.Node_AlterSeqStmt:
		step.locks(ShareRowExclusive, k.rel(s.AlterSeqStmt.Sequence, false))
	case *pg.Node_LockStmt:
		for _, t := range s.LockStmt.Relations {
			if r := k.rel(t.GetRangeVar(), false); r != nil {
				step.locks(Lock(s.LockStmt.Mode), k.catalog.tree(r, !t.GetRangeVar().Inh)...)
			}
		}
	case *pg.Node_UpdateStmt:
		k.write(s.UpdateStmt.Relation, s.UpdateStmt.WhereClause == nil)
	case *pg.Node_DeleteStmt:
		k.write(s.DeleteStmt.Relation, s.DeleteStmt.WhereClause == nil)
	case *pg.Node_InsertStmt:
		k.write(s.InsertStmt.Relation, false)
	case *pg.Node_MergeStmt:
		k.write(s.MergeStmt.Relation, false)
	case *pg.Node_CopyStmt:
		if s.CopyStmt.IsFrom {
			k.write(s.CopyStmt.Relation, false)
		}
	default:
		k.object(st.node)
	}
	return k.err
}

// find resolves a relation. It returns nil if the script creates it, or if it is missing.
func (k *classifier) find(name string, location int32, missingOK bool) *Relation {
	r, plain := k.catalog.relation(k.catalog.Named[name]), strings.ReplaceAll(name, `"`, "")
	e := sqlerr.New(sqlerr.UndefinedTable, "relation \"%s\" does not exist", plain)
	switch {
	case r != nil:
	case missingOK:
		k.step.note(plain + " does not exist: nothing is done")
	case k.made[name] || k.lost:
		k.step.Fails = e.Message
	case k.err == nil:
		k.err = k.st.at(e, location).
			WithHint("Qualify the name with its schema, or set search_path as for the migration itself.")
	}
	return r
}

func (k *classifier) rel(r *pg.RangeVar, missingOK bool) *Relation {
	return k.find(key(r), r.GetLocation(), missingOK)
}

// makes records that the script creates a name in a relation's schema.
func (k *classifier) makes(name string, beside *pg.RangeVar) {
	k.made[quote.Ident(name)] = true
	k.made[key(&pg.RangeVar{Schemaname: beside.Schemaname, Relname: name})] = true
}
