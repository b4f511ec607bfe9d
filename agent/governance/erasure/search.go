package erasure

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"slices"

	"foreshadow/agent/mirror"
	"foreshadow/agent/shadow"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/catalog"
	"foreshadow/sql/engine"
	"foreshadow/sql/result"
	"foreshadow/sql/sqlerr"
)

//go:embed foreign_keys.sql
var foreignKeysSQL string

type foreignKey struct {
	Child, Parent       uint32
	Schema, Name        string // of the child
	Columns, Referenced []string
}

// search counts the selected rows and their dependents.
type search struct {
	history     shadow.Erasing
	foreignKeys []foreignKey
	followed    map[string]bool // the values that were looked up for each foreign key, which ends cycles
	dependents  []Dependent
}

// bind reads the foreign keys, checks the order's columns, and converts its keys to the texts that capture stores.
func (s *search) bind(ctx context.Context, m *mirror.Mirror, in engine.Intent, o *order, tables []*table.Table) error {
	if len(tables) == 0 {
		return sqlerr.New(sqlerr.UndefinedTable, "the history has no table \"%s.%s\"", o.Schema, o.Name).
			WithHint("Name a dropped table with its schema.")
	}
	session, err := m.Session(ctx, catalog.Approver, map[string]string{"database": in.Source, "search_path": "pg_catalog",
		"DateStyle": "ISO, YMD", "IntervalStyle": "postgres", "TimeZone": "UTC", "lc_monetary": "C", "bytea_output": "hex",
		"extra_float_digits": "3"})
	if err != nil {
		return err
	}
	defer func() { _ = session.Close() }()
	rows, err := session.Query(ctx, foreignKeysSQL)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(*rows[0][0]), &s.foreignKeys); err != nil {
		return fmt.Errorf("read the foreign keys: %w", err)
	}

	var keys [][]string // a prepared statement keeps its own
	for _, key := range o.Keys {
		keys = append(keys, slices.Clone(key))
	}
	for i, name := range o.Columns {
		var c *change.Column
		for _, t := range tables {
			if found := t.LastColumnNamed(name); found != nil && (c == nil || t.Dropped == 0) {
				c = found
			}
		}
		if c == nil {
			return sqlerr.New(sqlerr.UndefinedColumn, "the history of table %q has no column %q", o.Name, name).
				WithHint("Generated and excluded columns are not stored.")
		}

		// The plan's counts would reveal whether any guessed value occurs in the column.
		references := func(k foreignKey) bool { return k.Child == o.OID && slices.Contains(k.Columns, name) }
		isKey := slices.ContainsFunc(tables, func(t *table.Table) bool { return t.WasKey(name) })
		mayRead := in.Readable == nil || slices.Contains(in.Readable, o.OID)
		if keys != nil && !mayRead && !isKey && !slices.ContainsFunc(s.foreignKeys, references) {
			return sqlerr.New(sqlerr.InsufficientPrivilege, "permission denied for table %s", o.Name).
				WithHint("Without the SELECT privilege, select the rows by their primary key or a foreign key.")
		}
		if err := normalizeKeys(ctx, session, c, keys, i); err != nil {
			return err
		}
	}
	o.Keys = keys
	return nil
}

// normalizeKeys has PostgreSQL parse and print field i of each key. It ignores the type modifier, which could round or
// truncate a value to another row's key.
func normalizeKeys(ctx context.Context, session *mirror.Session, c *change.Column, keys [][]string, i int) error {
	typ, err := session.Query(ctx, "SELECT 1 FROM pg_type WHERE oid = $1", fmt.Sprint(c.TypeOID))
	if err != nil || len(typ) == 0 { // the type may have been dropped
		return err
	}
	echo, _, _, err := session.Prepare(ctx, "SELECT $1", []uint32{c.TypeOID}) // a cast would need USAGE on the type's schema
	if err != nil {
		return err
	}

	for _, key := range keys {
		if len(key[i]) >= table.Large {
			return sqlerr.New(sqlerr.ProgramLimitExceeded, "a key must be shorter than %d bytes", table.Large)
		}
		rows, err := session.Execute(ctx, echo, [][]byte{[]byte(key[i])}, nil, nil)
		if err != nil {
			return err
		}
		for batch, err := range result.Batches(ctx, rows) {
			if err != nil {
				return err
			}
			key[i] = string(batch.Columns[0].Bytes[0])
		}
		if err := rows.Close(); err != nil {
			return err
		}
	}
	return nil
}

// count sums the matches in the tables of a relation, and follows the foreign keys that reference it.
func (s *search) count(ctx context.Context, oid uint32, tables []*table.Table, of table.Selection) (total table.Matches, err error) {
	referenced := make([][][]string, len(s.foreignKeys))
	found := func(e *table.Eraser, m table.Matches) error {
		total.Add(m)
		for i, k := range s.foreignKeys {
			if k.Parent != oid || of.Keys == nil {
				continue
			}
			keys, err := e.Values(k.Referenced)
			if err != nil {
				return err
			}
			if slices.Equal(k.Referenced, of.Columns) { // the referenced row may have expired or been erased
				keys = append(keys, of.Keys...)
			}
			for _, key := range keys {
				if id := fmt.Sprintf("%d %q", i, key); !s.followed[id] {
					s.followed[id], referenced[i] = true, append(referenced[i], key)
				}
			}
		}
		return nil
	}
	for _, t := range tables {
		if err := s.history.Find(ctx, t.OID, of, found); err != nil {
			return total, err
		}
	}

	for i, k := range s.foreignKeys {
		if referenced[i] != nil {
			s.follow(ctx, k, referenced[i])
		}
	}
	return total, ctx.Err()
}

// follow adds the rows that reference some keys to the dependents.
func (s *search) follow(ctx context.Context, k foreignKey, keys [][]string) {
	m, err := s.count(ctx, k.Child, s.history.Tables(k.Child, k.Schema, k.Name), table.Selection{Columns: k.Columns, Keys: keys})
	if err == nil && m.Versions+m.Changes+m.Kept == 0 {
		return
	}

	name := k.Schema + "." + k.Name
	i := slices.IndexFunc(s.dependents, func(d Dependent) bool { return d.Table == name && slices.Equal(d.Columns, k.Columns) })
	if i < 0 {
		i, s.dependents = len(s.dependents), append(s.dependents, Dependent{Table: name, Columns: k.Columns})
	}
	d := &s.dependents[i]
	d.Versions, d.Current = d.Versions+m.Versions, d.Current+m.Kept
	if err != nil {
		d.Problem = "SQLSTATE " + sqlerr.From(err).Code // a message could contain a value
	}
}
