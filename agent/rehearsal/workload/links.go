package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/sql/quote"
	"foreshadow/sql/statement"
)

// link is a row that an INSERT adds to a table whose key consists of references.
type link struct {
	deleteSQL  string // takes the key's values
	parameters []int  // the indexes of these values among the parameters of the INSERT
}

// linksOf returns the links of a statement. The application inserts them for a new parent, whereas all parents on an instance
// may have theirs.
func (l *load) linksOf(s statement.Statement) (links []link) {
	t, parameters := l.writtenParameters(s)
	if t == nil || s.Upsert {
		return nil
	}

	var rows []map[string]int // the index of each reference's parameter
	for _, p := range parameters {
		if c := t.column(p.Column, p.Ordinal); p.Place == statement.Insert && c.reference && p.Distance == "" && !p.List {
			for len(rows) <= p.Element {
				rows = append(rows, map[string]int{})
			}
			rows[p.Element][c.name] = p.Number - 1
		}
	}

	for _, index := range t.indexes {
		for _, row := range rows {
			isMissing := func(name string) bool { _, isGiven := row[name]; return !isGiven }
			if index.Unique && len(index.KeyColumns) > 0 && !slices.ContainsFunc(index.KeyColumns, isMissing) {
				links = append(links, newLink(t, index.KeyColumns, row))
			}
		}
	}
	return links
}

func newLink(t *table, key []string, row map[string]int) (k link) {
	var conditions []string
	for i, name := range key {
		conditions = append(conditions, fmt.Sprintf("%s = $%d", quote.Ident(name), i+1))
		k.parameters = append(k.parameters, row[name])
	}
	k.deleteSQL = "DELETE FROM " + t.name + " WHERE " + strings.Join(conditions, " AND ")
	return k
}

// unlink deletes the links that some calls will insert, in the transaction of a probe. It reports whether the server has
// allowed that.
func unlink(ctx context.Context, conn *pgx.Conn, links []link, calls [][][]byte) (isDone bool, err error) {
	if len(links) == 0 {
		return true, nil
	}

	var batch pgconn.Batch
	batch.ExecParams("SAVEPOINT unlink", nil, nil, nil, nil)
	for _, values := range calls {
		for _, k := range links {
			var key [][]byte
			for _, i := range k.parameters {
				key = append(key, values[i])
			}
			batch.ExecParams(k.deleteSQL, key, nil, nil, nil)
		}
	}

	err = conn.PgConn().ExecBatch(ctx, &batch).Close()
	if _, isRefused := errors.AsType[*pgconn.PgError](err); isRefused {
		_, err = conn.Exec(ctx, "ROLLBACK TO unlink")
		return false, err
	}
	return err == nil, err
}
