package shadow

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"

	"foreshadow/agent/shadow/archive"
	"foreshadow/agent/shadow/change"
	"foreshadow/agent/shadow/duckdb"
	"foreshadow/agent/shadow/table"
	"foreshadow/sql/result"
)

// form renders the changes of one table version for the change log.
type form struct {
	oid     uint32
	version int32
	cols    []table.JSONColumn
	primary []int
	columns []change.Column
	octal   bool // a column name is not valid UTF-8
}

// noTable is the OID of logical messages in the change log.
const noTable = 0

var messages = &form{oid: noTable}

func newForm(rel *change.Relation, version int32) *form {
	return &form{oid: rel.OID, version: version, cols: table.JSONColumns(rel), primary: table.PrimaryKey(rel),
		columns: slices.Clone(rel.Columns),
		octal:   slices.ContainsFunc(rel.Columns, func(c change.Column) bool { return !utf8.ValidString(c.Name) })}
}

// row appends a row as JSON.
func (f *form) row(b []byte, op change.Op, row []change.Value) []byte {
	if f.oid == noTable {
		return appendMessage(b, op, row)
	}
	return table.AppendJSON(b, f.cols, row, nil)
}

// size returns the length of a row's JSON, including its large values, and whether it is valid UTF-8.
func (f *form) size(op change.Op, row []change.Value) (bytes int64, valid bool) {
	if f.oid == noTable {
		b := appendMessage(nil, op, row)
		return int64(len(b)) + f.externalBytes(row), utf8.Valid(b)
	}
	n, valid := table.JSONSize(f.cols, row)
	return int64(n) + f.externalBytes(row), valid && !f.octal
}

// key appends a row's primary key as JSON, if it has one.
func (f *form) key(b []byte, _ change.Op, row []change.Value) []byte {
	if f.primary == nil {
		return nil
	}
	return table.AppendJSON(b, f.cols, row, f.primary)
}

// unknown appends the names of the columns whose values were neither sent nor found.
func (f *form) unknown(b []byte, _ change.Op, row []change.Value) []byte {
	for i := range row {
		if row[i].State == change.Unchanged {
			b = append(append(b, f.columns[i].Name...), ',')
		}
	}
	return bytes.TrimSuffix(b, []byte(","))
}

// forms holds the form of every table version. Statements read it while the writer adds to it.
type forms struct {
	mu  sync.RWMutex
	all map[shapeKey]*form
}

func (f *forms) of(key shapeKey) *form {
	if key.oid == noTable {
		return messages
	}
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.all[key]
}

// add registers a table version. After a rollback, it replaces the version that was never committed.
func (f *forms) add(rel *change.Relation, version int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all[shapeKey{rel.OID, version}] = newForm(rel, version)
}

// define registers the functions that the view log uses. An empty result is NULL.
func (f *forms) define(c *duckdb.Conn, values func() *archive.Values) error {
	one := func(whole bool, show func(f *form, b []byte, op change.Op, row []change.Value) []byte) duckdb.Function {
		return func(args []result.Column, i int, b []byte) ([]byte, error) {
			if args[3].Null(i) {
				return nil, nil
			}
			form := f.of(shapeKey{uint32(args[0].Ints[i]), int32(args[1].Ints[i])})
			row, err := table.Unpack(nil, args[3].Bytes[i])
			if err == nil && (form == nil || form.oid != noTable && len(row) != len(form.cols) || form.oid == noTable && len(row) != 2) {
				err = errors.New("a row in the change log does not match its table")
			}
			if err == nil && whole {
				row, err = form.resolveReferences(values(), row)
			}
			if err != nil {
				return nil, fmt.Errorf("read the log: %w", err)
			}

			switch b = show(form, b, change.Op(args[2].Ints[i]), row); {
			case len(b) == 0:
				return nil, nil
			case !utf8.Valid(b): // from a "char" before PostgreSQL 16 or an SQL_ASCII database; escaped as in the tables
				return duckdb.Octal(b, `\\`), nil
			}
			return b, nil
		}
	}

	types := []string{"UINTEGER", "INTEGER", "UTINYINT", "BLOB"}
	return errors.Join(
		f.defineErasing(c),
		c.Define("change_row", types, one(true, (*form).row)),
		c.Define("change_key", types, one(true, (*form).key)),
		c.Define("change_unknown", types, one(false, (*form).unknown)),
		c.Define("change_references", types, one(false, (*form).references)))
}

// messageOp classifies a logical message. Any user can send the event trigger's prefix, so the content is validated.
func messageOp(c *change.Change) change.Op {
	if content := c.After[1].Text; c.Op == change.DDL && bytes.HasPrefix(content, []byte("{")) && utf8.Valid(content) &&
		json.Valid(content) {
		return change.DDL
	}
	return change.Message
}

// appendMessage appends a message as JSON. The event trigger's messages are copied unchanged. Others become an object
// with "prefix" and either "content" or, for binary data, "bytes" in bytea format.
func appendMessage(b []byte, op change.Op, row []change.Value) []byte {
	prefix, content := row[0].Text, row[1].Text
	if op == change.DDL {
		return append(b, content...)
	}
	b = table.AppendJSONString(append(b, `{"prefix": `...), prefix)
	if utf8.Valid(content) && !bytes.ContainsRune(content, 0) {
		b = table.AppendJSONString(append(b, `, "content": `...), content)
	} else {
		b = table.AppendJSONString(append(b, `, "bytes": `...), []byte("\\x"+hex.EncodeToString(content)))
	}
	return append(b, '}')
}

// defineErasing registers the functions through which table.Eraser reads and edits packed rows. A function can only return
// text, so rows are returned in hexadecimal.
func (f *forms) defineErasing(c *duckdb.Conn) error {
	onColumn := func(do func(b []byte, row []change.Value, v *change.Value) []byte) duckdb.Function {
		return func(args []result.Column, i int, b []byte) ([]byte, error) {
			if args[0].Null(i) {
				return nil, nil
			}
			row, err := table.Unpack(nil, args[0].Bytes[i])
			if column := int(args[1].Ints[i]); column < len(row) {
				return do(b, row, &row[column]), nil
			}
			return nil, err
		}
	}
	value := onColumn(func(b []byte, _ []change.Value, v *change.Value) []byte {
		if v.State != change.Set {
			return nil
		}
		return append(b, duckdb.Octal(v.Text, `\`)...)
	})
	without := onColumn(func(b []byte, row []change.Value, v *change.Value) []byte {
		v.State = change.Unchanged // the change log lists the column as unknown
		return hex.AppendEncode(b, table.PackRow(nil, row))
	})
	packed := func(args []result.Column, i int, b []byte) ([]byte, error) {
		form := f.of(shapeKey{uint32(args[0].Ints[i]), int32(args[1].Ints[i])})
		if form == nil || args[2].Null(i) {
			return nil, nil
		}
		row, err := table.PackJSON(form.cols, args[2].Bytes[i])
		return hex.AppendEncode(b, row), err
	}

	return errors.Join(
		c.Define("change_value", []string{"BLOB", "INTEGER"}, value),
		c.Define("change_without", []string{"BLOB", "INTEGER"}, without),
		c.Define("change_packed", []string{"UINTEGER", "INTEGER", "VARCHAR"}, packed))
}
