package engine

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"foreshadow/sql/quote"
	"foreshadow/sql/rewrite"
	"foreshadow/sql/sqlerr"
)

// writingFunctions lists built-in functions that write even in a read-only transaction, or once it is made READ WRITE.
var writingFunctions = strings.Fields("nextval setval lo_creat lo_create lo_from_bytea lo_put lo_open lowrite lo_unlink " +
	"lo_truncate lo_truncate64 lo_import lo_export pg_logical_emit_message")

// queryingFunctions matches built-in functions that run a query or read a table given as text. They would see the
// mirror's empty tables.
var queryingFunctions = regexp.MustCompile(`^(query|table|cursor|schema|database)_to_xml(_and_xmlschema)?$|^ts_stat$`)

// checkFunctions rejects functions that write or read tables. For a SELECT, sql is the statement, which lets PostgreSQL
// resolve overloaded names; otherwise it is "".
func checkFunctions(
	ctx context.Context, mirror *backend, called []rewrite.FunctionName, sql string, params []uint32,
) error {
	if err := checkBuiltIn(called); err != nil {
		return err
	}
	return checkUserDefined(ctx, mirror, called, sql, params)
}

func checkBuiltIn(called []rewrite.FunctionName) error {
	for _, f := range called {
		switch {
		case f.Schema == "" && slices.Contains(writingFunctions, f.Name):
			return sqlerr.New(sqlerr.ReadOnlyTransaction, "cannot execute %s() in a read-only transaction", f.Name).
				WithHint(hintReadOnly)
		case f.Schema == "" && queryingFunctions.MatchString(f.Name):
			return sqlerr.New(sqlerr.FeatureNotSupported, "function %s is not supported", f.Name).
				WithDetail("It reads tables, which are empty here.").WithHint("Run the query directly.")
		}
	}
	return nil
}

// checkUserDefined rejects user-defined functions unless they are immutable or their bodies only compute. Extension
// functions are allowed, with a few exceptions.
func checkUserDefined(
	ctx context.Context, mirror *backend, called []rewrite.FunctionName, sql string, params []uint32,
) error {
	var schemas, names []string
	for _, f := range called {
		schemas, names = append(schemas, f.Schema), append(names, f.Name)
	}
	if len(names) == 0 || mirror.TxStatus() == 'E' {
		return nil
	}

	rows, err := mirror.Query(ctx, functionsSQL, quote.Array(schemas), quote.Array(names))
	if err == nil && len(rows) > 0 && sql != "" {
		var meant []string
		meant, err = mirror.called(ctx, sql, params)
		rows = slices.DeleteFunc(rows, func(r []*string) bool { return !slices.Contains(meant, text(r[2])) })
	}
	if err != nil || len(rows) == 0 {
		return err
	}

	name, schema := text(rows[0][0]), text(rows[0][1])
	if schema == "foreshadow" {
		return sqlerr.New(sqlerr.FeatureNotSupported, "function %s needs its schema", name).
			WithHint("Write foreshadow.%s(...).", name)
	}
	return readsTables{sqlerr.New(sqlerr.FeatureNotSupported, "function %s.%s is not supported", schema, name).
		WithDetail("It may read tables, which are empty here.").
		WithHint("Inline the function's query, or call it in a predictive instance.")}
}

// readsTables is the refusal of a function that inlining may make possible.
type readsTables struct{ error }

func (e readsTables) Unwrap() error { return e.error }

// maxInlined bounds the depth of functions that call functions. Deeper calls remain, and are refused.
const maxInlined = 8

// inline replaces calls in FROM with the functions' bodies, and resolves the relations in these. The mirror checks the
// privileges of the statement as it was written, which omits the bodies, so the role must be able to read every
// relation in full.
func (s *resolver) inline(ctx context.Context, q *rewrite.Query, m *resolution) error {
	var defineErr error
	define := func(c rewrite.Call) (f *rewrite.Function) {
		if defineErr != nil {
			return nil
		}
		rows, err := s.mirror.Query(ctx, inlinableSQL, c.Schema, c.Name, fmt.Sprint(c.Args), c.Alias,
			fmt.Sprint(c.Ordinality), fmt.Sprint(c.WholeRow), quote.Array(c.Columns), quote.Array(c.Types))
		if len(rows) == 1 {
			err = json.Unmarshal([]byte(text(rows[0][0])), &f)
		}
		defineErr = err
		return f
	}

	for range maxInlined {
		changed := q.Inline(define)
		if defineErr != nil {
			return defineErr
		}
		if !changed {
			break
		}
		more, err := s.known.resolve(ctx, s.mirror, q, m.key)
		if err != nil {
			return err
		}
		maps.Copy(m.relations, more)
	}

	for _, r := range m.relations {
		if !q.Inlined() || r.system {
			continue
		}
		if err := mayRead(ctx, s.mirror, r.OID, r.Name, []int{0}); err != nil { // no column has this number
			return err
		}
	}
	return nil
}
