package ast

// CreatePolicy is CREATE PREDICTIVE POLICY [IF NOT EXISTS] name WHEN condition | EVERY 'cron' [TIME ZONE 'zone'] [WITH
// (...)] DO statement. It is governed. Do is kept verbatim, because both accounts approve its exact text.
type CreatePolicy struct {
	Name        string
	IfNotExists bool
	When        *Condition // nil with EVERY
	Every       string
	TimeZone    string
	Params      Params
	Do          string
	Action      Statement // Do, parsed; nil for NOTIFY
	Notice      string    // optional text of NOTIFY
}

func (CreatePolicy) statement() {}

// AlterPolicy is ALTER PREDICTIVE POLICY name [WHEN condition | EVERY 'cron' [TIME ZONE 'zone']] [SET (...)] [DO
// statement]. It is governed. Omitted clauses are unchanged.
type AlterPolicy struct {
	Name     string
	When     *Condition
	Every    string
	TimeZone string
	Params   Params
	Do       string
	Action   Statement // Do, parsed; nil for NOTIFY
	Notice   string    // optional text of NOTIFY
}

func (AlterPolicy) statement() {}

// DropPolicy is DROP PREDICTIVE POLICY [IF EXISTS] name. It is governed.
type DropPolicy struct {
	Name     string
	IfExists bool
}

func (DropPolicy) statement() {}

// PausePolicy is PAUSE PREDICTIVE POLICY name [REASON '...']: either account stops a policy at once.
type PausePolicy struct{ Name, Reason string }

func (PausePolicy) statement() {}

// ResumePolicy is RESUME PREDICTIVE POLICY name. It is governed.
type ResumePolicy struct{ Name string }

func (ResumePolicy) statement() {}

// Condition is the trigger of a policy, as written; omitted parts are "". It applies to the period from now until
// Within has passed.
//
//	limit         LIMIT 'kind' [OF 'object'] REACHED: Value is the limit's kind
//	volume        VOLUME ('table' [, 'measure']) > 'value'
//	load          LOAD 'series' > 'value': Measure is the series
//	risk          RISK 'ddl' IS verdict: Object is the change, Value careful or dangerous
//	plan_changes  PLAN_CHANGES IN 'instance' [> 'number']
type Condition struct {
	Kind    string
	Object  string
	Measure string
	Value   string
	Within  string // an interval, kept as text
}
