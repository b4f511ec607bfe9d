package ast

// PeriodKind distinguishes a point in time from the two kinds of intervals.
type PeriodKind uint8

// Between includes its end; FromTo excludes it.
const (
	AsOf PeriodKind = iota
	Between
	FromTo
)

// Period is a table's FOR SYSTEM_TIME or VERSIONS clause, with constant expressions as text. AsOf has only To. In an
// interval, an empty text means MINVALUE or MAXVALUE.
type Period struct {
	Kind     PeriodKind
	From, To string
}

// Expressions returns the expressions that must be evaluated.
func (p Period) Expressions() []string {
	var out []string
	for _, e := range []string{p.From, p.To} {
		if e != "" {
			out = append(out, e)
		}
	}
	return out
}
