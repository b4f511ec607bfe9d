package risk

import (
	"math"
	"slices"
	"strings"
	"time"

	pg "github.com/pganalyze/pg_query_go/v6"

	"foreshadow/forecast"
	"foreshadow/sql/pgquery"
	"foreshadow/sql/units"
)

// Outlook describes the database at the time when a script runs. Unknown values are NaN.
type Outlook struct {
	Now        time.Time
	Tables     map[string]Table // by schema.name
	Statements []Statement
	Rare       []Statement // known to the primary, but without a forecast
	// Load is the load at the end of each coming day, relative to Statements. It is empty if the growth is unknown.
	Load            []forecast.Quantiles
	Rates           Rates
	FreeConnections float64 // available to blocked statements
	DiskFree        float64 // bytes
	Snapshot        float64 // expected seconds until all current transactions have ended
}

// Table is a table's current size and its expected rows at the end of each day.
type Table struct {
	Rows, Heap, Index, Toast float64
	Days                     []forecast.Quantiles
	Readers, Writers         Wait
	Unsized                  bool // only the waits are known
}

// Wait is how many seconds transactions are expected to hold a table, on average and, if known, in each coming hour.
// Readers includes all transactions.
type Wait struct {
	Mean    float64
	Hours   []float64
	Longest LongestHold
	limit   float64 // cap on all waits; 0 means none
	cut     bool    // the mean exceeded the limit
}

// LongestHold is an estimate of the longest time for which a transaction has held a table, and when that was.
type LongestHold struct {
	Seconds float64
	At      time.Time
}

// String completes the sentence "a transaction has held the table".
func (h LongestHold) String() string {
	return "for an estimated " + units.Seconds(h.Seconds) + " (" + h.At.UTC().Format("Mon 2006-01-02 15:04 MST") + ")"
}

func (w Wait) at(hour int) float64 {
	seconds := w.Mean
	if hour < len(w.Hours) {
		seconds = w.Hours[hour]
	}
	if w.limit > 0 {
		return min(seconds, w.limit)
	}
	return seconds
}

// upTo caps the wait at a lock timeout; 0 means no timeout.
func (w Wait) upTo(seconds float64) Wait {
	if seconds > 0 && w.Mean > seconds {
		w.Mean, w.cut = seconds, true
	}
	w.limit = seconds
	return w
}

// at returns the table's rows on a future day, and its size relative to today. Files do not shrink when rows are
// deleted.
func (t Table) at(day int) (rows, factor forecast.Quantiles) {
	rows = forecast.Quantiles{P10: t.Rows, P50: t.Rows, P90: t.Rows}
	if n := len(t.Days); n > 0 && day > 0 {
		rows = t.Days[min(day, n)-1]
	}
	grown := func(r float64) float64 { return max(1, r/max(t.Rows, 1)) }
	return rows, forecast.Quantiles{P10: grown(rows.P10), P50: grown(rows.P50), P90: grown(rows.P90)}
}

// Statement is one statement of the load, with its calls per second in each of the coming hours.
type Statement struct {
	Text  string
	Hours []float64
	uses  *uses
}

// uses are the relations and columns that a statement names.
type uses struct {
	reads   []string // every relation, including targets, as name or schema.name
	changes []string // targets of UPDATE, DELETE and MERGE
	inserts []string // INSERT targets
	columns map[string]bool
	whole   bool // uses *
	unnamed bool // inserts without a column list

	searches map[string]int // references to each column, other than as a plain result column
}

// read parses a statement and caches the result. A statement that cannot be parsed uses nothing.
func (s *Statement) read() *uses {
	if s.uses != nil {
		return s.uses
	}
	s.uses = &uses{columns: map[string]bool{}, searches: map[string]int{}}
	if tree, err := pgquery.Parse(s.Text); err == nil {
		pgquery.Each(tree, s.uses.note)
		if slices.ContainsFunc(tree.Stmts, isDefinition) {
			clear(s.uses.searches)
		}
	}
	return s.uses
}

// isDefinition reports whether a statement names columns in an index or a constraint, rather than to find rows.
func isDefinition(s *pg.RawStmt) bool {
	return s.Stmt.GetIndexStmt() != nil || s.Stmt.GetAlterTableStmt() != nil || s.Stmt.GetCreateStmt() != nil
}

func (u *uses) note(m any) {
	switch m := m.(type) {
	case *pg.RangeVar:
		u.reads = append(u.reads, plain(m))
	case *pg.InsertStmt:
		u.inserts, u.unnamed = append(u.inserts, plain(m.Relation)), u.unnamed || len(m.Cols) == 0
		u.targets(m.Cols)
	case *pg.UpdateStmt:
		u.changes = append(u.changes, plain(m.Relation))
		u.targets(m.TargetList)
	case *pg.DeleteStmt:
		u.changes = append(u.changes, plain(m.Relation))
	case *pg.MergeStmt:
		u.changes = append(u.changes, plain(m.Relation))
	case *pg.ColumnRef:
		u.columns[pgquery.Last(m.Fields)] = true
		u.searches[pgquery.Last(m.Fields)]++
	case *pg.ResTarget:
		u.searches[pgquery.Last(m.Val.GetColumnRef().GetFields())]--
	case *pg.IndexElem: // ON CONFLICT
		u.searches[m.Name]++
	case *pg.JoinExpr:
		for _, name := range pgquery.Strings(m.UsingClause) {
			u.searches[name]++
		}
	case *pg.A_Star:
		u.whole = true
	}
}

// targets records the columns that a statement sets.
func (u *uses) targets(list []*pg.Node) {
	for _, n := range list {
		u.columns[n.GetResTarget().GetName()] = true
	}
}

// spellings returns the qualified and unqualified names of relations and of the views that read them.
func (c *Catalog) spellings(all []*Relation) (out []string) {
	for _, one := range all[:len(all):len(all)] {
		all = append(all, c.readers(one, 0)...)
	}
	for _, one := range all {
		_, short, _ := strings.Cut(one.Name, ".")
		out = append(out, one.Name, short)
	}
	return out
}

// conflicting returns an estimate of the statements per second that a lock blocks in each hour. It returns nil if
// that is unknown: for composite types, or if only statements without a known text could be blocked.
func (o *Outlook) conflicting(c *Catalog, e Effect) []float64 {
	if len(o.Statements) == 0 || e.Relation.Kind == kindCompositeType {
		return nil
	}
	names := c.spellings(append([]*Relation{e.Relation}, c.ancestors(e.Relation)...))
	var out []float64
	loaded := func(hours []float64) bool { return slices.ContainsFunc(hours, func(v float64) bool { return v > 0 }) }
	textless := false // a statement without text could use any table
	for i := range o.Statements {
		s := &o.Statements[i]
		textless = textless || s.Text == "" && loaded(s.Hours)
		u := s.read()
		if len(out) < len(s.Hours) {
			out = append(out, make([]float64, len(s.Hours)-len(out))...)
		}
		if e.BlocksReads() && overlap(u.reads, names) || e.Lock.BlocksWrites() && overlap(u.inserts, names) ||
			(e.Lock.BlocksWrites() || e.Changes) && overlap(u.changes, names) {
			for h, v := range s.Hours {
				out[h] += v
			}
		}
	}

	if textless && !loaded(out) {
		return nil
	}
	return out
}

// grown is the growth factor of the load at a day. It stays constant beyond the forecast.
func (o *Outlook) grown(day, point int) float64 {
	if len(o.Load) == 0 || day < 1 {
		return 1
	}
	return quantile(o.Load[min(day, len(o.Load))-1], point)
}

// broken returns the statements that would fail, with their calls per second. Statements that name an ancestor, such as
// a partition's parent, keep working.
func (o *Outlook) broken(c *Catalog, b Break) (texts []string, calls float64) {
	names := c.spellings([]*Relation{b.Relation})
	for i := range o.Statements {
		s := &o.Statements[i]
		u := s.read()
		concerned, by := b.Column == "" || u.columns[b.Column], u.reads
		if b.Omitted != "" { // an INSERT without a column list supplies the existing columns
			concerned, by = !u.columns[b.Omitted] && (b.Certain || !u.unnamed), u.inserts
		}
		if concerned && overlap(by, names) {
			texts = append(texts, s.Text)
			calls += forecast.Mean(s.Hours)
		}
	}
	return texts, calls
}

// readsWhole and fillsWhole report whether a statement reads one of the named relations with *, or inserts into one
// without a column list.
func (u *uses) readsWhole(names []string) bool { return u.whole && overlap(u.reads, names) }
func (u *uses) fillsWhole(names []string) bool { return u.unnamed && overlap(u.inserts, names) }

// used reports whether any statement of the load uses a relation in the given way.
func (o *Outlook) used(c *Catalog, r *Relation, way func(*uses, []string) bool) bool {
	names := c.spellings([]*Relation{r})
	for _, all := range [][]Statement{o.Statements, o.Rare} {
		for i := range all {
			if way(all[i].read(), names) {
				return true
			}
		}
	}
	return false
}

// quietest returns the hour in which a lock of this duration blocks the fewest statements. Ties go to the shortest
// wait.
func quietest(load []float64, wait Wait, seconds float64) int {
	best := 0
	queued := func(h int) float64 { return load[h] * (seconds + wait.at(h)) }
	for h := range load {
		if queued(h) < queued(best) || queued(h) == queued(best) && wait.at(h) < wait.at(best) {
			best = h
		}
	}
	return best
}

func known(v float64) bool { return !math.IsNaN(v) }
