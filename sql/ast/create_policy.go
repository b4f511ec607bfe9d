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
