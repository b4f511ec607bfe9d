package ast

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
