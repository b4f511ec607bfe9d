package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/statement"
)

// Recheck is what can be learned about a statement after a change without calling it.
type Recheck struct {
	Missing  string          // describes a relation or a column that no longer exists
	Retyped  string          // describes a column whose new type may not hold the same values
	Rejected *pgconn.PgError // why the server does not prepare the statement now
}

// Recheck examines the statements with the given indexes on the changed copy.
func (r *Replay) Recheck(ctx context.Context, o Options, indexes []int) (map[int]Recheck, error) {
	conn, err := o.connect(ctx, o.Connect, "foreshadow probe")
	if err != nil {
		return nil, err
	}
	defer closeSession(conn)
	now, err := tables(ctx, conn, r.l.parsed)
	if err != nil {
		return nil, err
	}

	all := map[int]Recheck{}
	for _, i := range indexes {
		s := r.l.parsed[i]
		found := r.l.compareColumns(s, now)
		if _, err := r.l.infer(ctx, conn.PgConn(), s); err != nil && !errors.As(err, &found.Rejected) {
			return nil, err
		}
		all[i] = found
	}
	return all, nil
}

func (l *load) compareColumns(s statement.Statement, tables map[string]*table) (found Recheck) {
	l.eachColumn(s, func(_ statement.Reference, r statement.Relation, old *column) {
		relation := relationName(r)
		name := fmt.Sprintf("column %q of %s", old.name, l.tables[relation].name)
		if now := tables[relation].column(old.name, 0); now == nil {
			found.Missing = name
		} else if !now.holds(old) {
			found.Retyped = fmt.Sprintf("%s has type %s instead of %s", name, now.definition, old.definition)
		}
	})

	for _, r := range s.Relations {
		if old := l.tables[relationName(r)]; old != nil && tables[relationName(r)] == nil {
			found.Missing = "relation " + old.name
		}
	}
	return found
}

var widerNumbers = []string{"smallint", "integer", "bigint", "numeric"}

// holds reports whether a column's type is that of old, or a wider form of it.
func (c *column) holds(old *column) bool {
	from := unsized(old.definition)
	to := unsized(c.definition)
	if from == to || old.category == "S" && c.category == "S" {
		return c.length < 0 || old.length >= 0 && c.length >= old.length
	}
	rank := slices.Index(widerNumbers, from)
	return rank >= 0 && slices.Contains(widerNumbers[rank:], to)
}
