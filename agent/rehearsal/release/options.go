package release

import (
	"slices"
	"strings"
	"time"

	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/load"
	"foreshadow/agent/rehearsal/queries"
	"foreshadow/agent/rehearsal/release/judge"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/agent/rehearsal/workload"
	"foreshadow/forecast/risk"
	"foreshadow/sql/lexer"
	"foreshadow/sql/parameter"
)

// releaseOptions holds the parameters of TEST RELEASE, including those of the load.
type releaseOptions struct {
	judge.Limits
	load        load.Options
	duration    time.Duration     // of each run of the load
	role        string            // that runs the migration; may be empty
	transaction string            // on, off or auto
	expectedDDL string            // statements that a command will send
	untyped     bool              // untyped_parameters
	prepared    judge.Preparation // prepared_statements
	retries     int
	mode        string // how pg_upgrade transfers files
	jobs        int
	after       []workload.Statement // additional statements of the new version
	queries     queries.File

	allowedLosses []string
	savedTables   []string // save_tables

	secondRuns   string // some, all or off
	resumeLines  []int
	sessionSetup string

	rollback           string // the script that undoes the migration
	hasRollbackCommand bool   // the client runs a command for that

	returnsRewrite, returnsFinalState bool
	checksApplication                 bool // the client runs a check before and after the migration

	calledWithin time.Duration // statements that were last called earlier are left out; 0 means none is
}

// changeParameters holds the parameters that only one kind of test has.
var changeParameters = map[string]parameter.List[releaseOptions]{report.Release: {
	{Name: "max_block", Read: func(o *releaseOptions, v string) error {
		return readDuration(v, "max_block", &o.MaxBlock)
	}},
	{Name: "expected_ddl", Read: func(o *releaseOptions, v string) error {
		o.expectedDDL = v
		return nil
	}},
	{Name: "role", Read: func(o *releaseOptions, v string) error {
		o.role = v
		return nil
	}},
	{Name: "transaction", Read: readTransaction},
	{Name: "allow_loss", Read: readAllowLoss},
	{Name: "save_tables", Read: readSaveTables},
	{Name: "retries", Read: func(o *releaseOptions, v string) error {
		return parameter.Int(v, "retries", 0, 100, &o.retries)
	}},
	{Name: "untyped_parameters", Read: func(o *releaseOptions, v string) error {
		return parameter.Bool(v, "untyped_parameters", &o.untyped)
	}},
	{Name: "prepared_statements", Read: readPreparedStatements},
	{Name: "rewrite", Read: func(o *releaseOptions, v string) error { return parameter.Bool(v, "rewrite", &o.returnsRewrite) }},
	{Name: "final_state", Read: func(o *releaseOptions, v string) error {
		return parameter.Bool(v, "final_state", &o.returnsFinalState)
	}},
	rehearsal.Choice("second_runs", func(o *releaseOptions) *string { return &o.secondRuns }, "some", "all", "off"),
	{Name: "resume_lines", Read: readResumeLines},
	{Name: "session_setup", Read: func(o *releaseOptions, v string) error {
		o.sessionSetup = v
		return nil
	}},
	{Name: "rollback", Read: func(o *releaseOptions, v string) error {
		o.rollback = v
		return nil
	}},
	{Name: "rollback_command", Read: func(o *releaseOptions, v string) error {
		return parameter.Bool(v, "rollback_command", &o.hasRollbackCommand)
	}},
	{Name: "application_check", Read: func(o *releaseOptions, v string) error {
		return parameter.Bool(v, "application_check", &o.checksApplication)
	}},
}, report.Upgrade: {
	rehearsal.Choice("mode", func(o *releaseOptions) *string { return &o.mode }, "link", "copy", "clone",
		"copy-file-range", "swap"),
	{Name: "jobs", Read: func(o *releaseOptions, v string) error { return parameter.Int(v, "jobs", 1, 64, &o.jobs) }},
}}

var releaseParameters = parameter.List[releaseOptions]{
	{Name: "duration", Read: func(o *releaseOptions, v string) error { return readDuration(v, "duration", &o.duration) }},
	{Name: "called_within", Read: func(o *releaseOptions, v string) error {
		return rehearsal.ReadInterval(v, "called_within", &o.calledWithin)
	}},
	{Name: "statements_after", Read: readStatementsAfter},
}

func readReleaseOptions(kind string, params map[string]string) (o releaseOptions, err error) {
	o = releaseOptions{duration: 2 * time.Second, transaction: "auto", secondRuns: "some", mode: "link", jobs: 1}
	o.MaxBlock = time.Second
	list := slices.Concat(changeParameters[kind], releaseParameters)
	list = append(list, parameter.Definition[releaseOptions]{Name: "queries", Read: func(o *releaseOptions, _ string) (err error) {
		o.queries, err = queries.ReadFile(params["queries"]) // with its leading lines, for the line numbers
		return err
	}})
	loadParams := map[string]string{}
	for _, name := range strings.Fields("statements only_statements roles session_settings dismiss hour load factor quantile connections") {
		list = append(list, parameter.Definition[releaseOptions]{Name: name, Read: func(_ *releaseOptions, v string) error {
			loadParams[name] = v
			return nil
		}})
	}
	if err = list.Read(&o, kind+" test", params); err == nil {
		o.load, err = load.ReadOptions(loadParams)
	}
	return o, err
}

func readDuration(v, name string, to *time.Duration) error {
	err := rehearsal.ReadInterval(v, name, to)
	isInRange := *to >= time.Millisecond && *to <= 24*time.Hour
	if err != nil || !isInRange {
		return parameter.Invalid(name, v, "Give an interval of at most a day, such as '10 s' or '500 ms'.")
	}
	return nil
}

func readTransaction(o *releaseOptions, v string) error {
	if o.transaction = strings.ToLower(v); o.transaction == "auto" {
		return nil
	}
	var on bool
	if parameter.Bool(v, "transaction", &on) != nil {
		return parameter.Invalid("transaction", v, "Give on, off or auto.")
	}
	o.transaction = map[bool]string{true: "on", false: "off"}[on]
	return nil
}

func readPreparedStatements(o *releaseOptions, v string) error {
	var on bool
	err := parameter.Bool(v, "prepared_statements", &on)
	o.prepared = judge.NeverPrepared
	if on {
		o.prepared = judge.KeptPrepared
	}
	return err
}

func readStatementsAfter(o *releaseOptions, v string) (err error) {
	if o.after, err = workload.ParseStatements(v); err != nil {
		return parameter.Invalid("statements_after", v, "Give lines such as 5/s: SELECT * FROM orders WHERE id = $1.")
	}
	return nil
}

func (o releaseOptions) hasRollback() bool { return o.rollback != "" || o.hasRollbackCommand }

// singleTransaction reports whether the script runs in one transaction. By default it does, unless it contains
// transaction control or statements that cannot run in a transaction block.
func (o releaseOptions) singleTransaction(script []risk.Part) bool {
	if o.transaction != "auto" {
		return o.transaction == "on"
	}
	return !slices.ContainsFunc(script, func(p risk.Part) bool { return p.Control || p.Alone || lexer.CommitsInside(p.Text) })
}
