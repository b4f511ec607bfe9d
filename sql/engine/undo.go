package engine

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"foreshadow/sql/history"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

// script implements foreshadow.undo and foreshadow.redo. The arguments are two times or a transaction ID, the tables,
// and the columns to keep.
func (l timeline) script(ctx context.Context, u rewrite.Use, query *history.Query) (sql string, err error) {
	r := history.Script{Redo: u.Function == "redo", RawBytes: l.mirror.Status()["server_encoding"] == "SQL_ASCII",
		Excluded: l.excluded(),
		Catalog: func(ctx context.Context, sql string) ([]string, error) {
			rows, err := l.mirror.Query(ctx, sql)
			return collect(rows, func(row []*string) string { return text(row[0]) }), err
		},
		MayRead: func(oid uint32, name string, columns []int16) error {
			return mayRead(ctx, l.mirror, oid, name, columns)
		},
		Notice: func(text string) { l.mirror.notice(sqlerr.Notice("%s", text)) },
		Setup:  func(sql string) { query.Setup = append(query.Setup, sql) },
	}

	// Wait for the latest commits, to find all conflicts. If capture is behind, the script's own checks find the rest.
	if _, err := l.shadow.Moment(ctx, history.AsOf{Time: time.Now()}); err != nil {
		r.Notice("capture is behind the primary, so the latest conflicts may not be listed")
	}
	switch {
	case len(u.Args) == 4:
		if r.From, r.To, err = l.scriptRange(ctx, text(u.Args[0]), text(u.Args[1])); err != nil {
			return "", err
		}
	case u.Args[0] != nil:
		id, err := strconv.ParseUint(*u.Args[0], 10, 64)
		if err != nil {
			return "", sqlerr.New(sqlerr.InvalidParameterValue, "a transaction ID must not be negative")
		}
		xid := uint32(id) // without the epoch that txid_current() includes
		r.XID = &xid
	}

	if r.Tables, err = l.tablesNamed(ctx, u.Args[len(u.Args)-2], r.From); err != nil {
		return "", err
	}
	if names := u.Args[len(u.Args)-1]; names != nil && json.Unmarshal([]byte(*names), &r.KeepColumns) != nil {
		return "", sqlerr.New(sqlerr.InvalidParameterValue, "keep_columns must be a list of column names")
	}
	return l.shadow.Script(ctx, r)
}

func (l timeline) scriptRange(ctx context.Context, start, end string) (from, to history.AsOf, err error) {
	for i, at := range []*history.AsOf{&from, &to} {
		if *at, err = pointInTime(ctx, l.mirror, []string{start, end}[i]); err != nil {
			return from, to, err
		}
		if *at, err = l.shadow.Moment(ctx, *at); err != nil {
			return from, to, err
		}
	}
	backward := from.LSN > to.LSN && to.Time.IsZero() || !to.Time.IsZero() && from.Time.After(to.Time)
	if backward || to == (history.AsOf{}) {
		err = sqlerr.New(sqlerr.InvalidParameterValue, "the range ends before it begins").WithHint("Give the earlier time first.")
	}
	return from, to, err
}

// formerTable returns the OID of the table that had a name which no table has now.
func (l timeline) formerTable(ctx context.Context, given string, at history.AsOf) (uint32, error) {
	name, err := tableNamed(ctx, l.mirror, given)
	if err != nil {
		return 0, err
	}
	session, err := sessionContextOf(ctx, l.mirror)
	if err != nil {
		return 0, err
	}
	shape, err := l.shapeAt(ctx, name, &resolvedRelation{}, session.path, at)
	if err != nil {
		return 0, err
	}
	if shape == nil {
		return 0, sqlerr.New(sqlerr.UndefinedTable, "relation \"%s\" does not exist", given)
	}
	return shape.OID, nil
}

// tablesNamed resolves a JSON array of table names with the session's search_path. It returns nil for NULL.
func (l timeline) tablesNamed(ctx context.Context, array *string, start history.AsOf) (oids []uint32, _ error) {
	if array == nil {
		return nil, nil
	}
	rows, err := l.mirror.Query(ctx,
		"SELECT pg_catalog.to_regclass(n)::pg_catalog.oid, n FROM pg_catalog.json_array_elements_text($1::pg_catalog.json) n", *array)
	if err != nil {
		return nil, withoutPosition(err)
	}

	for _, row := range rows {
		if oid, err := strconv.ParseUint(text(row[0]), 10, 32); err == nil {
			oids = append(oids, uint32(oid))
		} else if row[1] != nil {
			former, err := l.formerTable(ctx, *row[1], start)
			if err != nil {
				return nil, err
			}
			oids = append(oids, former)
		}
	}

	if len(oids) == 0 || len(oids) != len(rows) {
		return nil, sqlerr.New(sqlerr.InvalidParameterValue, "tables must not be empty or contain NULL").
			WithHint("Omit the argument to include all tables.")
	}
	return oids, nil
}
