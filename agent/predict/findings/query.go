package findings

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"fmt"
	"reflect"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
)

//go:embed checks
var files embed.FS

// script joins shared.sql and other files of checks/ into one query.
func script(names ...string) string {
	var sql []byte
	for _, name := range append([]string{"shared"}, names...) {
		text, _ := files.ReadFile("checks/" + name + ".sql") // if it is missing, the query fails
		sql = append(sql, text...)
	}
	return string(sql)
}

// query runs SQL that returns one JSON object in each row.
func query[T any](ctx context.Context, db *conninfo.Reader, sql string, args ...any) ([]*T, error) {
	objects, err := catalog.Values[[]byte](ctx, db, sql, args...)
	if err != nil {
		return nil, err
	}

	rows := make([]*T, len(objects))
	for i, object := range objects {
		if rows[i], err = decode[T](object); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// decode requires an object's keys to be exactly the exported fields of T, except those tagged `json:"-"`. Nested
// objects may omit keys. A null becomes the zero value.
func decode[T any](object []byte) (*T, error) {
	var keys map[string]json.RawMessage
	if err := json.Unmarshal(object, &keys); err != nil {
		return nil, err
	}
	for _, field := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if field.IsExported() && field.Tag.Get("json") != "-" && keys[field.Name] == nil {
			return nil, fmt.Errorf("the query returns no %s", field.Name)
		}
	}

	row, decoder := new(T), json.NewDecoder(bytes.NewReader(object))
	decoder.DisallowUnknownFields()
	return row, decoder.Decode(row)
}

// queryOne is like query for SQL that returns exactly one row.
func queryOne[T any](ctx context.Context, db *conninfo.Reader, sql string, args ...any) (*T, error) {
	var object []byte
	if err := db.QueryRow(ctx, sql, args...).Scan(&object); err != nil {
		return nil, err
	}
	return decode[T](object)
}

// fingerprint is the state of a table when a script is printed. The step "require_unchanged" compares it.
type fingerprint struct{ Table, Hash string }

func (f *finder) readFingerprint(ctx context.Context, table string) (fingerprint, error) {
	sql, err := templates.Text("fingerprint", table)
	if err != nil {
		return fingerprint{}, err
	}
	hash, err := f.queryText(ctx, "SELECT "+sql)
	return fingerprint{table, hash}, err
}
