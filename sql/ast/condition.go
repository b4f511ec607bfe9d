package ast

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
