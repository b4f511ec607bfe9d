package workload

import (
	"cmp"
	"context"
	_ "embed" // for go:embed
	"slices"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/lexer"
	"foreshadow/sql/statement"
)

var (
	//go:embed sql/search_path.sql
	searchPathSQL string
	//go:embed sql/names.sql
	namesSQL string
)

// resolver finds what the names in a statement of the primary mean today. They depend on the role's search_path, and
// can be outdated: a rename does not change the query ID, so pg_stat_statements keeps the old text.
type resolver struct {
	conn      *pgx.Conn
	paths     map[string][]string        // by role
	relations map[string][]namedRelation // by name
	renamed   map[objectName]objectName
}

// objectName names a table, or a column under its table's current name.
type objectName struct{ schema, table, column string }

type namedRelation struct {
	Schema, Name string
	Visible      bool // in the search_path of the load's sessions
	Columns      []string
}

func newResolver(conn *pgx.Conn, lineages []change.Lineage) resolver {
	renamed := map[objectName]objectName{}
	for _, l := range lineages {
		for _, old := range l.Shapes {
			now := l.Shapes[len(l.Shapes)-1]
			if old.Schema != now.Schema || old.Name != now.Name {
				renamed[objectName{old.Schema, old.Name, ""}] = objectName{now.Schema, now.Name, ""}
			}

			for _, c := range old.Columns {
				i := slices.IndexFunc(now.Columns, func(n change.Column) bool { return n.AttNum == c.AttNum })
				if c.AttNum != 0 && i >= 0 && now.Columns[i].Name != c.Name {
					renamed[objectName{now.Schema, now.Name, c.Name}] = objectName{column: now.Columns[i].Name}
				}
			}
		}
	}
	return resolver{conn, map[string][]string{}, map[string][]namedRelation{}, renamed}
}

// currentText returns a text that has the same meaning in the load's sessions. A name that exists is never replaced.
func (r resolver) currentText(ctx context.Context, s statement.Statement, roles []string) (string, error) {
	path, err := r.searchPath(ctx, cmp.Or(roles...))
	if err != nil {
		return "", err
	}

	found := make([]namedRelation, len(s.Relations))
	relations := map[int]statement.Relation{}
	for i, written := range s.Relations {
		schemas := path
		if written.Schema != "" {
			schemas = []string{written.Schema}
		}
		now, err := r.find(ctx, schemas, written.Name)
		if err != nil {
			return "", err
		}

		found[i] = now
		sameSchema := written.Schema == now.Schema || written.Schema == "" && now.Visible
		if now.Name != "" && (now.Name != written.Name || !sameSchema) {
			relations[i] = statement.Relation{Schema: now.Schema, Name: now.Name}
		}
	}

	columns := map[int]string{}
	for k, ref := range s.References {
		for _, i := range ref.Relations {
			t := found[i]
			if slices.Contains(t.Columns, ref.Column) {
				delete(columns, k)
				break
			}
			if name := r.renamed[objectName{t.Schema, t.Name, ref.Column}].column; slices.Contains(t.Columns, name) {
				columns[k] = cmp.Or(columns[k], name)
			}
		}
	}
	return s.Rename(relations, columns), nil
}

func (r resolver) searchPath(ctx context.Context, role string) ([]string, error) {
	if path := r.paths[role]; path != nil {
		return path, nil
	}

	var setting string
	err := r.conn.QueryRow(ctx, searchPathSQL, role).Scan(&setting)
	for t := range lexer.Tokens(setting) {
		if t.Value == "$user" {
			t.Value = role
		}
		if t.Name() {
			r.paths[role] = append(r.paths[role], t.Value)
		}
	}
	return r.paths[role], err
}

// find returns the first relation in the schemas that has or had a name, or the zero value.
func (r resolver) find(ctx context.Context, schemas []string, name string) (namedRelation, error) {
	for _, schema := range schemas {
		written := objectName{schema, name, ""}
		for _, n := range []objectName{written, r.renamed[written]} {
			relations, known := r.relations[n.table]
			if !known {
				var err error
				if relations, err = catalog.Rows[namedRelation](ctx, r.conn, namesSQL, n.table); err != nil {
					return namedRelation{}, err
				}
				r.relations[n.table] = relations
			}

			for _, relation := range relations {
				if relation.Schema == n.schema {
					return relation, nil
				}
			}
		}
	}
	return namedRelation{}, nil
}
