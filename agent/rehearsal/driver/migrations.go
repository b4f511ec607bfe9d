package driver

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/postgres/ledger"
	"foreshadow/agent/rehearsal/migrations"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/sql/parameter"
	"foreshadow/sql/quote"
	"foreshadow/sql/sqlerr"
)

// options returns how the files are read.
func (t Test) options(m Migrations) (migrations.Options, error) {
	transactions, err := m.transactions(t.params["transaction"])
	return migrations.Options{Path: m.Path, Tool: m.Tool, After: m.After, Pending: m.Pending, OutOfOrder: m.OutOfOrder,
		Rollback: m.Rollback, Transactions: transactions, Piped: t.piped}, err
}

// transactions returns the transactions that the request and the parameter of that name ask for.
func (m Migrations) transactions(given string) (migrations.Transactions, error) {
	switch {
	case m.SingleTransaction && given != "":
		return 0, sqlerr.New(sqlerr.InvalidParameterValue, "--single-transaction conflicts with parameter \"transaction\"").
			WithHint("Give one of them.")
	case m.SingleTransaction:
		return migrations.Single, nil
	case given == "" || strings.EqualFold(given, "auto"):
		return migrations.AsTool, nil
	}

	var on bool
	if parameter.Bool(given, "transaction", &on) != nil {
		return 0, parameter.Invalid("transaction", given, "Give on, off or auto.")
	}
	if on {
		return migrations.PerFile, nil
	}
	return migrations.Autocommit, nil
}

func (t Test) precheck(m Migrations) (piped *string, _ error) {
	o, err := t.options(m)
	if err != nil {
		return nil, err
	}
	return migrations.Precheck(o)
}

func (t Test) testMigrations(ctx context.Context, m Migrations) (*report.Report, error) {
	o, err := t.options(m)
	if err != nil {
		return nil, err
	}
	o.Instance = instanceHistory{ctx: ctx, tester: t.tester, instance: t.Instance, isRequired: m.Pending}
	plan, err := migrations.Read(o)
	if err != nil {
		return nil, err
	}

	if len(plan.Alternatives) > 0 {
		t.Progress(fmt.Sprintf("%s can run these files in %d ways, and each is tested", plan.Tool, 1+len(plan.Alternatives)))
	}
	return testEachReading(plan, func(p *migrations.Plan) (*report.Report, error) { return t.testPlan(ctx, m, p) })
}

// testEachReading tests a plan and its alternatives, and returns the first report with the worst verdict.
func testEachReading(plan *migrations.Plan, test func(*migrations.Plan) (*report.Report, error)) (*report.Report, error) {
	var worst *report.Report
	var worstPlan *migrations.Plan
	var passed []string
	for _, p := range append([]*migrations.Plan{plan}, plan.Alternatives...) {
		r, err := test(p)
		if err != nil {
			return nil, err
		}
		if r.Verdict == report.Pass {
			passed = append(passed, p.Reading)
		}
		if worst == nil || report.CompareSeverity(r.Verdict, worst.Verdict) < 0 {
			worst = r
			worstPlan = p
		}
		if r.Verdict == report.Fail {
			break
		}
	}

	if len(plan.Alternatives) > 0 {
		if worst.Verdict != report.Pass {
			worstPlan.Assumptions = append(worstPlan.Assumptions, worstPlan.Reading)
		}
		for _, reading := range passed {
			worstPlan.Remarks = append(worstPlan.Remarks, "the migration passes if "+reading)
		}
	}
	addPlan(worst, worstPlan)
	return worst, nil
}

func (t Test) testPlan(ctx context.Context, m Migrations, plan *migrations.Plan) (*report.Report, error) {
	if plan.EmptyFile != "" {
		return nil, errNothingToRun(plan)
	}
	if plan.AllApplied && t.QueriesFile == "" {
		return &report.Report{Instance: t.Instance, Verdict: report.Pass, Reason: "the instance has all migrations already"}, nil
	}
	for _, p := range []*migrations.Plan{plan, plan.Rollback} {
		if p == nil || p.Script == "" {
			continue
		}
		if err := t.checkSyntax(ctx, p); err != nil {
			return nil, err
		}
	}

	t.params = m.parametersFor(plan, t.params)
	if t.Check != nil && plan.Script != "" {
		return t.testScriptAndCheck(ctx, plan.Script)
	}
	return t.send(ctx, Job{Script: plan.Script})
}

func errNothingToRun(plan *migrations.Plan) error {
	return sqlerr.New(sqlerr.InvalidParameterValue, "%s is pending, but %s would run no statement of it", plan.EmptyFile, plan.Tool).
		WithHint("Check the comments that mark its sections. If it is meant to do nothing, give it the statement SELECT 1.")
}

// emptyRollback stands for down migrations without a statement, whose result is compared like any other.
const emptyRollback = "SELECT 'the down migration is empty'"

// parametersFor tells the agent how the tool runs a plan's script, runs it again, and undoes it.
func (m Migrations) parametersFor(plan *migrations.Plan, given parameters) parameters {
	if len(plan.Resumes) > 0 {
		given = given.with("resume_lines", quote.Join(plan.Resumes, " ", strconv.Itoa))
	}
	if plan.SessionSetup != "" {
		given = given.with("session_setup", plan.SessionSetup)
	}
	if plan.Rollback != nil && plan.Script != "" {
		given = given.with("rollback", cmp.Or(plan.Rollback.Script, emptyRollback))
	}

	switch {
	case plan.HasTransactions:
		return given.with("transaction", "off")
	case m.SingleTransaction:
		return given.with("transaction", "on")
	}
	return given
}

// addPlan names the tool, the skipped files and the places of findings, and turns a rewrite into the tool's files.
func addPlan(r *report.Report, plan *migrations.Plan) {
	r.Files.Tool = plan.Tool
	r.Files.Skipped = slices.DeleteFunc(slices.Clone(plan.Skipped), func(s migrations.Skipped) bool {
		return plan.Rollback != nil && s.Reason == "down migration"
	})
	r.Files.Assumptions = plan.Assumptions
	r.AddRemarks(plan.Remarks...)
	r.AddRemarks(summarizeSkipped(r.Files.Skipped)...)
	locateSteps(r, plan)
	addRewrite(r, plan.Replace)
	if plan.ClearFailure != "" && slices.ContainsFunc(r.Findings, report.Finding.IsAboutSecondRun) {
		r.AddRemarks("before any second run, " + plan.ClearFailure)
	}
}

// maxSkippedNames is the number of files that a remark names for each reason. JSON lists all.
const maxSkippedNames = 5

// summarizeSkipped returns one remark for each reason. It names the last files, because these are the newest.
func summarizeSkipped(skipped []migrations.Skipped) (remarks []string) {
	names := map[string][]string{}
	for _, s := range skipped {
		names[s.Reason] = append(names[s.Reason], s.File)
	}

	for _, reason := range slices.Sorted(maps.Keys(names)) {
		omitted := max(0, len(names[reason])-maxSkippedNames)
		remark := fmt.Sprintf("skipped (%s): %s", reason, strings.Join(names[reason][omitted:], ", "))
		if omitted > 0 {
			remark += fmt.Sprintf(", and %d earlier ones, which --format json lists", omitted)
		}
		remarks = append(remarks, remark)
	}
	return remarks
}

// instanceHistory reads the history tables of the tested instance.
type instanceHistory struct {
	ctx        context.Context
	tester     Tester
	instance   string
	isRequired bool // the history selects the migrations
}

func (h instanceHistory) Tables(names []string) (tables []ledger.Table, err error) {
	err = h.withConnection(func(conn *pgx.Conn) (err error) {
		tables, err = catalog.Rows[ledger.Table](h.ctx, conn, ledger.TablesSQL, names)
		return err
	})
	isMissing := sqlerr.Code(conninfo.ServerError(err)) == sqlerr.InvalidCatalogName // the test itself says why
	isUnavailable := isAccessRefused(err) || isMissing
	if isUnavailable && !h.isRequired {
		// A test needs no right to connect to the instance. The files decide, and the report names the tool.
		return nil, nil
	}
	return tables, err
}

// isAccessRefused reports whether the login lacks a privilege, or has a role that cannot log in to the instance.
func isAccessRefused(err error) bool {
	code := sqlerr.Code(conninfo.ServerError(err))
	return code == sqlerr.InsufficientPrivilege || code == sqlerr.InvalidAuthorization
}

func (h instanceHistory) History(format string, table ledger.Table) (entries []ledger.Entry, err error) {
	err = h.withConnection(func(conn *pgx.Conn) (err error) {
		entries, err = catalog.Rows[ledger.Entry](h.ctx, conn, ledger.EntriesSQL(format, table))
		return err
	})
	return entries, err
}

func (h instanceHistory) withConnection(do func(*pgx.Conn) error) error {
	conn, err := h.tester.Connect(h.ctx, h.instance)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(h.ctx))
	return do(conn)
}
