package engine

import (
	"cmp"
	"context"
	"strings"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

func createPolicy(st ast.CreatePolicy) handler {
	return governed("CREATE PREDICTIVE POLICY", st, "",
		func(ctx context.Context, s *proposer, in *Intent) (skip bool, err error) {
			if _, known := s.e.o.Governance.Policy(st.Name); known {
				return skipped(s.mirror, st.IfNotExists,
					sqlerr.New(sqlerr.DuplicateObject, "predictive policy \"%s\" already exists", st.Name))
			}
			found := st
			if found.When, err = s.evaluateCondition(ctx, st.When, in); err != nil {
				return false, err
			}
			in.Statement = found
			return false, s.evaluateAction(ctx, st.Action, in)
		})
}

// alterPolicy must run in the policy's database, where the action's names are resolved. An unchanged action is planned
// again, because both accounts approve its current effect.
func alterPolicy(st ast.AlterPolicy) handler {
	return governed("ALTER PREDICTIVE POLICY", st, "",
		func(ctx context.Context, s *proposer, in *Intent) (skip bool, err error) {
			if _, err := s.policy(st.Name, false, in); err != nil {
				return false, err
			}
			if in.Source != s.source.Name {
				return false, sqlerr.New(sqlerr.FeatureNotSupported,
					"predictive policy \"%s\" belongs to database \"%s\"", st.Name, in.Source).
					WithHint("Connect to that database.")
			}

			found, action := st, st.Action
			if found.When, err = s.evaluateCondition(ctx, st.When, in); err != nil {
				return false, err
			}
			if st.Do == "" {
				if action, err = s.actionOf(st.Name); err != nil {
					return false, err
				}
			}
			in.Statement = found
			return false, s.evaluateAction(ctx, action, in)
		})
}

// actionOf parses a policy's stored action. It returns nil if the policy makes no requests.
func (s *proposer) actionOf(policy string) (ast.Statement, error) {
	p, _ := s.e.o.Governance.Policy(policy)
	if p.Request.Args[state.ArgDo] == "" {
		return nil, nil
	}
	action, _, err := parse.Action(p.Request.Args[state.ArgDo])
	return action, err
}

func dropPolicy(st ast.DropPolicy) handler {
	return governed("DROP PREDICTIVE POLICY", st, "",
		func(_ context.Context, s *proposer, in *Intent) (skip bool, err error) {
			return s.policy(st.Name, st.IfExists, in)
		})
}

func resumePolicy(st ast.ResumePolicy) handler {
	return governed("RESUME PREDICTIVE POLICY", st, "",
		func(_ context.Context, s *proposer, in *Intent) (skip bool, err error) {
			return s.policy(st.Name, false, in)
		})
}

// pausePolicy takes effect immediately, without approval.
func pausePolicy(st ast.PausePolicy) handler {
	return immediate("PAUSE PREDICTIVE POLICY", func(ctx context.Context, s *querySession) error {
		return s.e.redirectPolicy(s.login, st.Name, s.e.o.Governance.PausePolicy(ctx, s.login.Name, st.Name, st.Reason))
	})
}

// redirectPolicy is redirect for a policy.
func (e *Engine) redirectPolicy(login Login, name string, err error) error {
	if e.o.LocatePolicy != nil && login.Account != "" && sqlerr.Code(err) == sqlerr.UndefinedObject {
		if hint := e.o.LocatePolicy(name); hint != "" {
			return sqlerr.From(err).WithHint("%s", hint)
		}
	}
	return err
}

// policy sets the intent's source to the policy's database. It skips or fails the statement if the policy does not
// exist.
func (s *proposer) policy(name string, ifExists bool, in *Intent) (skip bool, err error) {
	p, known := s.e.o.Governance.Policy(name)
	if !known {
		missing := sqlerr.New(sqlerr.UndefinedObject, "predictive policy \"%s\" does not exist", name).
			WithHint("SELECT * FROM foreshadow.policies lists them.")
		return skipped(s.mirror, ifExists, sqlerr.From(s.e.redirectPolicy(s.login, name, missing)))
	}
	if _, err := s.e.source(p.Request.Target.Source); err == nil { // a policy can outlive its database
		in.Source = p.Request.Target.Source
	}
	return false, nil
}

// evaluateCondition evaluates the WITHIN interval and qualifies the table name.
func (s *proposer) evaluateCondition(
	ctx context.Context, when *ast.Condition, in *Intent,
) (found *ast.Condition, err error) {
	if when == nil {
		return nil, nil
	}
	c := *when
	if in.Horizon, err = horizon(ctx, s.mirror, c.Within); err != nil || c.Kind != "volume" || strings.Contains(c.Object, ".") {
		return &c, err
	}
	schema, err := schemaOf(ctx, s.mirror, c.Object)
	if schema != "" {
		c.Object = schema + "." + c.Object
	}
	return &c, err
}

// evaluateAction evaluates the DO statement, so that errors surface before approval.
func (s *proposer) evaluateAction(ctx context.Context, action ast.Statement, in *Intent) error {
	if action == nil {
		return nil
	}
	in.Action = &Intent{Statement: action, Source: in.Source, By: in.By}
	if _, err := s.lifetime(ctx, in.Action); err != nil {
		return err
	}
	if err := s.evaluate(ctx, in.Action); err != nil {
		return err
	}
	if in.Action.Source != in.Source { // a policy is limited to its own database
		return sqlerr.New(sqlerr.FeatureNotSupported, "a policy of database \"%s\" cannot copy database \"%s\"", in.Source,
			in.Action.Source).WithHint("Connect to that database.")
	}
	return s.requireQualifiedTables(ctx, action)
}

// requireQualifiedTables rejects unqualified table names. The text is approved once, but each run resolves it again
// with a search_path that the proposer could change.
func (s *proposer) requireQualifiedTables(ctx context.Context, action ast.Statement) error {
	snapshot, _ := action.(ast.CreateSnapshot)
	for _, table := range snapshot.Tables {
		if len(table) > 1 {
			continue
		}
		schema, err := schemaOf(ctx, s.mirror, table[0])
		if err != nil {
			return err
		}
		return sqlerr.New(sqlerr.InvalidName, "table \"%s\" of a policy needs its schema", table[0]).
			WithHint("Write %s.%s.", quote.Ident(schema), quote.Ident(table[0]))
	}
	return nil
}

// evaluate computes the clauses of a statement that a policy may run.
func (s *proposer) evaluate(ctx context.Context, in *Intent) (err error) {
	switch st := in.Statement.(type) {
	case ast.CreateInstance:
		in.Source = cmp.Or(st.Source, in.Source)
		if _, err := s.e.source(in.Source); err != nil {
			return s.e.redirect(s.login, in.Source, err)
		}
		return s.evaluateInstance(ctx, st, in)
	case ast.CreateSnapshot:
		return s.evaluateSnapshot(ctx, st, in)
	case ast.TestRelease:
		in.Horizon, err = horizon(ctx, s.mirror, st.Horizon)
	case ast.AlterInstance:
		in.Horizon, err = horizon(ctx, s.mirror, st.Params.Map()["horizon"])
	case ast.RunLoad:
		in.Horizon, err = horizon(ctx, s.mirror, st.Duration)
	default:
	}
	return err
}
