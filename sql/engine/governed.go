package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/summary"
	"foreshadow/sql/types"
)

// requestFields describes the row that every governed statement returns.
var requestFields = []result.Field{
	column("request_id", types.Int8, 8), column("state", types.Text, -1), column("hash", types.Text, -1),
	column("plan", types.JSONB, -1), column("missing", types.Text, -1),
}

var proposalFields = slices.Concat(requestFields, []result.Field{column("summary", types.Text, -1)})

func requestRow(g Governance, r state.Request) []any {
	return []any{int64(r.ID), string(r.Phase), r.Hash, orNull(r.Plan), g.Missing(r.ID)}
}

// orNull maps the zero value to NULL.
func orNull[T comparable](v T) any {
	var empty T
	if v == empty {
		return nil
	}
	return v
}

// governed returns the handler of a statement that is planned and proposed. The default source is the session's.
// evaluate computes the statement's clauses and may skip the statement, as for IF EXISTS.
func governed(tag string, st ast.Statement, source string,
	evaluate func(ctx context.Context, s *proposer, in *Intent) (skip bool, err error),
) handler {
	return handler{fields: proposalFields, outsideBlock: true, governance: true,
		run: func(ctx context.Context, s *querySession, text string) (outcome, error) {
			in := Intent{Statement: st, Source: cmp.Or(source, s.source.Name), By: s.login.Name, Via: s.client.Via}
			if evaluate != nil {
				if skip, err := evaluate(ctx, &s.proposer, &in); err != nil || skip {
					return outcome{tag: tag}, err
				}
			}
			r, err := s.proposer.propose(ctx, in, strings.Trim(text, "; \t\r\n"))
			if err != nil {
				return outcome{}, err
			}
			// Scripts read this row as one line of psql's output, so the summary has no line breaks and is not a notice.
			row := append(requestRow(s.e.o.Governance, r), strings.Join(s.e.o.Summary(ctx, s.login, r), " / "))
			return outcome{tag: tag, rows: [][]any{row}}, nil
		}}
}

// proposer evaluates the clauses of a session's governed statements and submits them as requests.
type proposer struct {
	e      *Engine
	source *Source
	login  Login
	mirror *backend
	times  timeline
	shown  map[uint64]string // hashes of the requests shown to the session
}

// propose plans a statement and submits it as a request, which then counts as shown to the session.
func (s *proposer) propose(ctx context.Context, in Intent, text string) (state.Request, error) {
	if _, err := s.e.source(in.Source); err != nil {
		return state.Request{}, s.e.redirect(s.login, in.Source, err)
	}
	if err := s.login.mayKnow(ctx, state.Target{Source: in.Source}); err != nil {
		return state.Request{}, err
	}
	ttl, err := s.lifetime(ctx, &in)
	if err != nil {
		return state.Request{}, err
	}

	p, err := s.e.o.Planner.Plan(s.mirror.filterProgress(ctx), in)
	if st, ok := in.Statement.(ast.SwitchOver); ok {
		err = s.e.redirect(s.login, st.Name, err)
	}
	if err != nil {
		return state.Request{}, err
	}
	p.By, p.Statement, p.TTL = s.login.Name, cmp.Or(p.Statement, text), ttl // the planner can withhold values
	r, err := s.e.o.Governance.Propose(ctx, p)
	if err == nil {
		s.shown[r.ID] = r.Hash
	}
	return r, err
}

const connectSQL = `SELECT pg_catalog.has_database_privilege(session_user, oid, 'CONNECT')::text
	FROM pg_catalog.pg_database WHERE datname = $1`

// Redact redacts requests for a login that is not an account member. It hides the contents of requests for databases that
// the login cannot connect to, and other proposers' migrations and switchover plans.
func (l Login) Redact(ctx context.Context, requests ...state.Request) ([]state.Request, error) {
	known := map[state.Target]bool{}
	for i := range requests {
		about := databaseOf(&requests[i])
		knows, asked := known[about]
		if !asked {
			var err error
			if knows, err = l.knows(ctx, about); err != nil {
				return nil, err
			}
			known[about] = knows
		}
		r, member := requests[i], l.Account != "" || l.Name == requests[i].Proposer
		switch {
		case !knows || !member && hasScript(r):
			requests[i] = redacted(r)
		case !member && r.Kind == state.SwitchOver: // the plan lists logins and other databases
			requests[i].Plan = ""
		}
	}
	return requests, nil
}

// script matches statements that contain a migration, also in a JSON plan, where a line break is \n.
var script = regexp.MustCompile(`(?i)test[\Wnrt]+release|apply[\Wnrt]*=`)

var comments = regexp.MustCompile(`(?s)/\*.*?\*/|--[^\n]*`)

// HasScript reports whether a statement contains a migration, whose text can include row values.
func HasScript(statement string) bool {
	return script.MatchString(statement) || script.MatchString(comments.ReplaceAllString(statement, " "))
}

// hasScript also checks a policy's action in the plan of a statement that alters the policy.
func hasScript(r state.Request) bool {
	return HasScript(r.Statement) || strings.Contains(r.Plan, `"do":`) && HasScript(r.Plan)
}

// redacted returns the public part of a request, without statement, plan, message or the name of a table.
func redacted(r state.Request) state.Request {
	r = *r.Interpreted()
	r.Statement, r.Plan, r.Message = "", "", ""
	if r.Kind == state.MaskColumn || r.Kind == state.UnmaskColumn || r.Kind == state.Erase {
		r.Target = databaseOf(&r)
	}
	return r
}

// databaseOf returns the database, agent and primary of a request.
func databaseOf(r *state.Request) state.Target {
	return state.Target{Agent: r.Target.Agent, SystemID: r.Target.SystemID, Source: r.Interpreted().Target.Source}
}

// onOwnPrimary reports whether a target is on this agent's primary, which other agents may also follow.
func (e *Engine) onOwnPrimary(t state.Target) bool {
	return t.Agent == "" || t.Agent == e.o.Governance.ID() ||
		e.o.SystemID != nil && t.SystemID != "" && t.SystemID == e.o.SystemID()
}

// MaySeeDatabase reports whether the login may see the table names of one of this agent's databases.
func (l Login) MaySeeDatabase(ctx context.Context, source string) (bool, error) {
	return l.knows(ctx, state.Target{Source: source})
}

// knows reports whether the login may see a database's table names, which appear in plans. That requires the CONNECT
// privilege or account membership.
func (l Login) knows(ctx context.Context, t state.Target) (bool, error) {
	s := l.session
	switch {
	case l.Account != "" || t.Source == "":
		return true, nil
	case s == nil || !s.e.onOwnPrimary(t):
		return false, nil
	case t.Source == s.source.Name:
		return true, nil
	}
	may, err := s.mirror.value(ctx, connectSQL, t.Source)
	return isTrue(may), err
}

func (l Login) mayKnow(ctx context.Context, t state.Target) error {
	if knows, err := l.knows(ctx, t); err != nil || knows {
		return err
	}
	return sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for database \"%s\"", t.Source).
		WithDetail("User does not have CONNECT privilege.")
}

// existing returns the existence check for ALTER and DROP of an instance.
func existing(name string, ifExists bool) func(context.Context, *proposer, *Intent) (skip bool, err error) {
	return func(ctx context.Context, s *proposer, _ *Intent) (skip bool, err error) {
		known, err := s.e.instanceExists(ctx, name)
		if err != nil || known {
			return false, err
		}
		missing := sqlerr.New(sqlerr.UndefinedObject, "predictive instance \"%s\" does not exist", name)
		return skipped(s.mirror, ifExists, sqlerr.From(s.e.redirect(s.login, name, missing)))
	}
}

// skipped raises a notice under IF [NOT] EXISTS, and returns e otherwise.
func skipped(mirror *backend, allowed bool, e *sqlerr.Error) (skip bool, err error) {
	if !allowed {
		return false, e
	}
	mirror.notice(sqlerr.Notice("%s, skipping", e.Message).WithHint("%s", e.Hint))
	return true, nil
}

// decision returns the handler of a statement that decides on a request and returns its new state.
func decision(tag string, decide func(ctx context.Context, s *querySession) (state.Request, error)) handler {
	return handler{fields: requestFields, outsideBlock: true, governance: true,
		run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
			r, err := decide(ctx, s)
			if err != nil {
				return outcome{}, err
			}
			return outcome{tag: tag, rows: [][]any{requestRow(s.e.o.Governance, r)}}, nil
		}}
}

// immediate returns the handler of a statement that stops something. It needs one account and makes no request.
func immediate(tag string, stop func(ctx context.Context, s *querySession) error) handler {
	return handler{outsideBlock: true, governance: true,
		run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
			return outcome{tag: tag}, stop(ctx, s)
		}}
}

func deactivateInstances(st ast.ActivateInstances) handler {
	return immediate("DEACTIVATE PREDICTIVE INSTANCES", func(ctx context.Context, s *querySession) error {
		source, err := s.e.source(cmp.Or(st.Source, s.source.Name))
		if err != nil {
			return s.e.redirect(s.login, st.Source, err)
		}
		return s.e.o.Governance.Deactivate(ctx, s.login.Name, source.Name)
	})
}

func freeze(st ast.Freeze) handler {
	return immediate("FREEZE", func(ctx context.Context, s *querySession) error {
		return s.e.o.Governance.Freeze(ctx, s.login.Name, st.Reason)
	})
}

func verifyAudit() handler {
	fields := []result.Field{column("entries", types.Int8, 8), column("ok", types.Bool, 1),
		column("head", types.Text, -1), column("message", types.Text, -1)}
	return handler{fields: fields, governance: true,
		run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
			r, err := s.e.o.Governance.VerifyAudit(ctx)
			var ok any = r.OK
			if r.OK && len(r.Silent) > 0 { // not all agents were compared
				ok = nil
			}
			return outcome{tag: "VERIFY AUDIT", rows: [][]any{{int64(r.Entries), ok, r.Head, orNull(r.Message)}}}, err
		}}
}

func createInstance(st ast.CreateInstance) handler {
	return governed("CREATE PREDICTIVE INSTANCE", st, st.Source,
		func(ctx context.Context, s *proposer, in *Intent) (skip bool, err error) {
			if known, err := s.e.instanceExists(ctx, st.Name); err != nil {
				return false, err
			} else if known && !st.Replace {
				return skipped(s.mirror, st.IfNotExists,
					sqlerr.New(sqlerr.DuplicateObject, "predictive instance \"%s\" already exists", st.Name))
			}
			return false, s.evaluateInstance(ctx, st, in)
		})
}

// evaluateInstance has the mirror parse the horizon or timestamp, to get PostgreSQL's exact syntax.
func (s *proposer) evaluateInstance(ctx context.Context, st ast.CreateInstance, in *Intent) (err error) {
	if _, err := s.e.source(st.Name); err == nil {
		return sqlerr.New(sqlerr.DuplicateObject, "\"%s\" is the name of a source", st.Name)
	}
	if in.Horizon, err = horizon(ctx, s.mirror, st.Horizon); err == nil && st.AsOf != "" {
		in.AsOf, err = s.times.requested(ctx, st.AsOf)
	}
	return err
}

// maskColumn resolves unqualified table names with the session's search path.
func maskColumn(st ast.MaskColumn) handler {
	tag := "MASK COLUMN"
	if !slices.ContainsFunc(st.Rules, func(r ast.MaskRule) bool { return !r.Remove }) {
		tag = "UNMASK COLUMN"
	}
	return governed(tag, st, "", func(ctx context.Context, s *proposer, in *Intent) (bool, error) {
		rules := slices.Clone(st.Rules)
		for i, r := range rules {
			if len(r.Column) != 2 {
				continue
			}
			schema, err := schemaOf(ctx, s.mirror, r.Column[0])
			if err != nil {
				return false, err
			}
			rules[i].Column = append([]string{cmp.Or(schema, "public")}, r.Column...) // the planner reports a missing table
		}
		in.Statement = ast.MaskColumn{Rules: rules}
		return false, nil
	})
}

// schemaOf returns a table's schema according to the session's search path, or "" if it is not found.
func schemaOf(ctx context.Context, mirror *backend, table string) (string, error) {
	schema, err := mirror.value(ctx, `SELECT n.nspname FROM pg_catalog.pg_class c
		JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = pg_catalog.to_regclass($1)`,
		quote.Ident(table))
	return text(schema), err
}

var showFields = slices.Concat(requestFields, []result.Field{
	column("kind", types.Text, -1), column("target", types.Text, -1), column("statement", types.Text, -1),
	column("proposer", types.Text, -1), column("expires_at", types.Text, -1), column("message", types.Text, -1),
	column("sign", types.Text, -1)})

// showRequest reads a request linearizably. The session can then approve it without giving the hash.
func showRequest(st ast.ShowRequest) handler {
	fields := showFields
	if st.Plan { // line by line, for a terminal
		fields = []result.Field{column("plan", types.Text, -1)}
	} else if st.Summary {
		fields = []result.Field{column("summary", types.Text, -1)}
	}

	return handler{fields: fields, governance: true,
		run: func(ctx context.Context, s *querySession, _ string) (outcome, error) {
			r, err := s.e.o.Governance.Show(ctx, st.ID)
			if err != nil {
				return outcome{}, err
			}
			s.proposer.shown[r.ID] = r.Hash
			visible, err := s.login.Redact(ctx, r)
			if err != nil {
				return outcome{}, err
			}

			showErasedKeys(s, r)
			if st.Plan || st.Summary {
				lines := visible[0].Plan
				if st.Summary {
					lines = fmt.Sprintf("%s\nstate: %s, proposed by %s\nhash: %s",
						cmp.Or(s.e.o.Summary(ctx, s.login, visible[0]).String(), "The plan is hidden."),
						r.Phase, summary.Escape(r.Proposer), r.Hash)
				}
				return outcome{tag: "SHOW", rows: planLines(lines)}, s.login.mayKnow(ctx, databaseOf(&r))
			}

			r = visible[0]
			expires, err := s.mirror.value(ctx, "SELECT $1::timestamptz::text", // in the session's time zone
				r.ExpiresAt.Time().Format("2006-01-02 15:04:05+00"))
			if err != nil {
				return outcome{}, err
			}

			row := append(requestRow(s.e.o.Governance, r), r.Title(), r.Target.String(), orNull(r.Statement), r.Proposer,
				text(expires), orNull(r.Message), orNull(signing(s.e.o.Governance, r, s.login.Name)))
			if r.Plan != "" {
				indented := strings.ReplaceAll(s.e.o.Summary(ctx, s.login, r).String(), "\n", "\n  ")
				err = s.mirror.noticeOnce(ctx, sqlerr.Notice("request %d: %s", r.ID, indented))
			}
			return outcome{tag: "SHOW", rows: [][]any{row}}, err
		}}
}

// planLines indents a JSON plan and splits it into lines. Other text is only split.
func planLines(plan string) (rows [][]any) {
	var b bytes.Buffer
	if json.Indent(&b, []byte(plan), "", "  ") == nil {
		plan = b.String()
	}
	for line := range strings.Lines(plan) {
		rows = append(rows, []any{strings.TrimSuffix(line, "\n")})
	}
	return rows
}
