package agent

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/config"
	"foreshadow/agent/conninfo"
	"foreshadow/agent/orchestrator/masking"
	"foreshadow/cluster"
	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// maskingSession are the settings of a session that reads from the primary what is to be masked.
var maskingSession = conninfo.Settings{
	"application_name": "foreshadow masking", "statement_timeout": "30000", "lock_timeout": "1000",
	"default_transaction_read_only": "on", "search_path": "pg_catalog, pg_temp",
}

// masker decides which columns of instances are masked: by our own rules, which governance keeps, and by the security
// labels on the primary.
type masker struct {
	settings *config.Settings
	cluster  *cluster.Node
	primary  func() string // its system identifier
	log      *slog.Logger
}

// rules are our own for a database.
func (m masker) rules(database string) ([]masking.Rule, error) {
	var out []masking.Rule
	for _, r := range m.cluster.MaskingRules(m.primary(), database) {
		rule, err := masking.ParseRule(r.Statement)
		if err != nil {
			return nil, err
		}
		rule.Elsewhere = r.Elsewhere
		out = append(out, rule)
	}
	return out, nil
}

// plan decides on every column of a database.
func (m masker) plan(ctx context.Context, database string, o masking.Options) (masking.Plan, error) {
	if o.Mode = cmp.Or(o.Mode, masking.Mode(m.settings.Instances.Masking)); o.Mode == masking.Off {
		return masking.Make(masking.Schema{}, nil, o)
	}
	own, err := m.rules(database)
	if err != nil {
		return masking.Plan{}, err
	}
	return m.planWith(ctx, database, own, o)
}

// planWith merges some rules of our own with the labels. Without an answer of the primary, which alone has those,
// nothing can be planned: an instance would have what a label hides.
func (m masker) planWith(
	ctx context.Context, database string, own []masking.Rule, o masking.Options,
) (masking.Plan, error) {
	schema, labels, err := m.read(ctx, database)
	if err != nil {
		m.log.Warn("could not read from the primary which columns are masked", "database", database, "error", err)
		return masking.Plan{}, sqlerr.New(sqlerr.CannotConnectNow,
			"cannot read from the primary which columns are to be masked").
			WithDetail("Security labels and the tables' definitions are read there.").
			WithHint("Try again when the primary answers, and no table is locked exclusively there.")
	}
	rules, err := masking.Merge(own, labels)
	if err != nil {
		return masking.Plan{}, err
	}
	return masking.Make(schema, rules, o)
}

func (m masker) read(ctx context.Context, database string) (s masking.Schema, labels []masking.Label, err error) {
	conn, err := connect(ctx, m.settings, database, maskingSession)
	if err != nil {
		return s, nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	ask := func(ctx context.Context, sql string) ([]string, error) {
		rows, err := conn.Query(ctx, sql, pgx.QueryExecModeExec)
		if err != nil {
			return nil, err
		}
		return pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if s, err = masking.ReadSchema(ctx, ask); err == nil {
		labels, err = masking.ReadLabels(ctx, ask)
	}
	return s, labels, err
}

// rulePlan is what approvers of MASK COLUMN and UNMASK COLUMN are shown.
type rulePlan struct {
	Column string   `json:"column"`
	Before string   `json:"before,omitempty"` // the rule's statement
	After  string   `json:"after,omitempty"`
	Masked []string `json:"masked,omitempty"` // the columns that the rule decides on
}

// setRule fills in a request that sets the rule of a column, or takes it back. A rule that cannot be followed beside
// the others is refused.
func (m masker) setRule(ctx context.Context, q *state.Propose, st ast.MaskColumn) (rulePlan, error) {
	rule := masking.Rule{Schema: "public", Method: masking.Method(st.Method), Arguments: st.Arguments}
	if len(st.Column) == 3 {
		rule.Schema = st.Column[0]
	}
	rule.Table, rule.Column = st.Column[len(st.Column)-2], st.Column[len(st.Column)-1]
	database, column := q.Target.Source, rule.Relation()+"."+rule.Column
	out := rulePlan{Column: column}
	rules, err := m.rules(database)
	if err != nil {
		return out, err
	}
	if i := slices.IndexFunc(rules, func(r masking.Rule) bool { return r.Relation()+"."+r.Column == column }); i >= 0 {
		out.Before = rules[i].String()
		rules = slices.Delete(rules, i, i+1)
	}
	if st.Remove && out.Before == "" {
		return out, sqlerr.New(sqlerr.UndefinedObject, "column \"%s\" of relation \"%s\" has no masking rule", rule.Column,
			rule.Relation()).
			WithHint("A security label on the primary is replaced by MASK COLUMN %s USING keep.", column)
	}
	if !st.Remove {
		out.After = rule.String()
		if rule, err = masking.ParseRule(out.After); err != nil { // the method and its arguments
			return out, err
		}
		if out.Masked, err = m.try(ctx, database, append(rules, rule), column); err != nil {
			return out, err
		}
	}
	q.Target.Source, q.Target.Name = state.MaskingTarget(database, column).Source, column
	q.Args = map[string]string{state.ArgMasking: out.After, state.ArgSource: database,
		state.ArgPrimary: q.Target.SystemID}
	q.Kind = state.InitializeModel
	if m.cluster.Model(q.Target.Source).Initialized {
		q.Kind = state.AlterModel
	}
	return out, nil
}

// try plans with new rules, and names the columns that one of them decides on.
func (m masker) try(ctx context.Context, database string, rules []masking.Rule, column string) ([]string, error) {
	plan, err := m.planWith(ctx, database, rules, masking.Options{})
	if err != nil {
		return nil, err
	}
	var out []string
	for _, t := range plan.Tables {
		for _, c := range t.Columns {
			if name := t.Relation + "." + c.Name; name == column || strings.HasSuffix(c.From, ", as "+column) {
				out = append(out, name+": "+c.Using+" ("+c.From+")")
			}
		}
	}
	return out, nil
}

// list shows our own rules.
func (m masker) list(database string) engine.View {
	return func(context.Context, engine.Login) (rows [][]any, err error) {
		for _, r := range m.cluster.MaskingRules(m.primary(), database) {
			rule, err := masking.ParseRule(r.Statement)
			if err != nil {
				return nil, err
			}
			rows = append(rows, []any{rule.Relation(), rule.Column, r.Statement, int64(r.Request)})
		}
		return rows, nil
	}
}

// suggestions look at rows that not every login may read, so only members of the accounts see them.
func (m masker) suggestions(d *database) engine.View {
	return func(ctx context.Context, login engine.Login) (rows [][]any, err error) {
		if login.Account == "" {
			return nil, nil
		}
		plan, err := m.plan(ctx, d.name, masking.Options{Mode: masking.Rules})
		if err != nil {
			return nil, err
		}
		lsn, _ := d.shadow.Sealed()
		found, err := plan.Suggest(ctx, d.shadow, d.shadow.Readable(), lsn)
		for _, s := range found {
			rows = append(rows, []any{s.Relation, s.Column, s.Looks, s.Evidence, s.Rule})
		}
		return rows, err
	}
}
