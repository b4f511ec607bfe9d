package inputs

import (
	"context"
	_ "embed" // for writes.sql
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/agent/rehearsal/advise"
	"foreshadow/agent/shadow/change"
	"foreshadow/sql/history"
	"foreshadow/sql/quote"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/types"
)

//go:embed writes.sql
var writesSQL string

// Writes counts the inserts and updates of a table in the last day. It compares only the given columns.
func (p *Provider) Writes(ctx context.Context, database, relation string, columns []string) ([]advise.Write, error) {
	d, err := p.o.Databases.Lookup(database)
	if err != nil {
		return nil, err
	}
	return shadowHistory{d.Shadow}.writes(ctx, relation, columns, time.Now())
}

func (p shadowHistory) writes(ctx context.Context, relation string, columns []string, now time.Time) (out []advise.Write, _ error) {
	ctx, done := p.Reading(ctx)
	defer done()
	all, err := p.Relations(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(r change.Relation) bool { return r.Schema+"."+r.Name == relation })
	if i < 0 {
		return nil, sqlerr.New(sqlerr.UndefinedTable, "the table is not captured")
	}

	var key, compared []string
	changed := "''"
	for _, c := range all[i].Columns {
		name := quote.Ident(types.Column(c.Name))
		if c.Key {
			key = append(key, name)
		}
		if slices.Contains(columns, c.Name) {
			compared = append(compared, c.Name)
			changed += fmt.Sprintf(", (%s IS DISTINCT FROM lag(%s) OVER w)::INTEGER", name, name)
		}
	}
	if key == nil {
		return nil, sqlerr.New(sqlerr.ObjectNotInState, "the table has no key")
	}

	ref := history.Ref{OID: all[i].OID, Versions: true, Since: history.AsOf{Time: now.Add(-24 * time.Hour)}}
	from, to := ref.Since.Time.Format(time.RFC3339Nano), now.Format(time.RFC3339Nano)
	versions, err := p.Source(ctx, ref)
	if sqlerr.Code(err) == sqlerr.SnapshotTooOld { // the history is shorter than a day
		ref.Since = history.AsOf{}
		versions, err = p.Source(ctx, ref)
	}
	if err != nil {
		return nil, err
	}

	sql := quote.Fill(writesSQL, quote.Fields{"versions": versions, "changed": changed, "key": strings.Join(key, ", ")})
	rows, err := p.Query(ctx, history.Query{SQL: sql, Params: []*string{&from, &to}})
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	for batch, err := range result.Batches(ctx, rows) {
		if err != nil {
			return nil, err
		}
		for row := range batch.Len {
			w := advise.Write{Insert: batch.Columns[0].Null(row)}
			w.PerSecond, _ = strconv.ParseFloat(string(batch.Columns[1].Bytes[row]), 64)
			for k, name := range compared {
				if !w.Insert && batch.Columns[0].Bytes[row][k] == '1' {
					w.Changed = append(w.Changed, name)
				}
			}
			out = append(out, w)
		}
	}
	return out, nil
}
