package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"reflect"
	"strconv"
	"strings"

	"foreshadow/agent/rehearsal/testreport"
	"foreshadow/sql/sqlerr"
)

type testData struct {
	Database string
	ID       int64
	Report   template.HTML
	SQL      string
}

func testPage(v *view) (any, error) {
	id, _ := strconv.ParseInt(v.request.PathValue("id"), 10, 64)
	found := v.Read("test", id)
	if found.Error != nil {
		return nil, found.Error
	}
	if len(found.Rows) == 0 {
		return nil, sqlerr.New(sqlerr.UndefinedObject, "there is no such test").
			WithHint("A test gets its number and its page when it ends. The page Instances lists the running operations.")
	}

	test := found.First()
	r := &testreport.Report{Rehearsal: id, Instance: test["instance"], Kind: test["kind"], Verdict: test["verdict"],
		Reason: test["reason"]}
	steps, statements, timeline := v.Read("test_steps", id), v.Read("test_statements", id), v.Read("test_timeline", id)
	findings := v.Read("test_findings", id)
	err := errors.Join(decode(findings, &r.Findings), decode(steps, &r.Steps), decode(statements, &r.Statements),
		decode(timeline, &r.Timeline))
	if err != nil {
		return nil, err
	}

	report, err := r.HTML()
	sql := strings.Join([]string{found.SQL, findings.SQL, steps.SQL, statements.SQL, timeline.SQL}, "\n\n")
	return testData{Database: v.Database, ID: id, Report: report, SQL: sql}, err
}

// decode converts rows to structs of texts and numbers. A field's tag db, or else json, names its column.
func decode[T any](a answer, into *[]T) error {
	if a.Error != nil {
		return a.Error
	}

	*into = make([]T, len(a.Rows))
	for i, r := range a.Rows {
		for field, target := range reflect.ValueOf(&(*into)[i]).Elem().Fields() {
			text := r[cmp.Or(field.Tag.Get("db"), field.Tag.Get("json"))]
			if text == "" {
				continue
			}
			switch pointer := target.Addr().Interface().(type) {
			case *string:
				*pointer = text
			case **string:
				*pointer = &text
			default:
				if err := json.Unmarshal([]byte(text), pointer); err != nil {
					return fmt.Errorf("read %s: %w", field.Name, err)
				}
			}
		}
	}
	return nil
}
