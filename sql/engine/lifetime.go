package engine

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/sqlerr"
)

// A request's expiry comes from WITH (expires = '3 days'), else from the setting foreshadow.expires. The default is a
// day.
const (
	expiresParameter = "expires"
	expiresSetting   = "foreshadow.expires"
	longestLifetime  = 30 * 24 * time.Hour // the state machine's limit
)

// lifetime returns a request's expiry (0 means the default) and removes the parameter from the statement.
func (s *proposer) lifetime(ctx context.Context, in *Intent) (state.Millis, error) {
	var value string
	if in.Statement, value = withoutExpires(in.Statement); value == "" {
		setting, err := s.mirror.value(ctx, "SELECT pg_catalog.current_setting($1, true)", expiresSetting)
		if err != nil {
			return 0, err
		}
		value = text(setting)
	}
	return readLifetime(ctx, s.mirror, value)
}

func readLifetime(ctx context.Context, mirror *backend, text string) (state.Millis, error) {
	if text == "" {
		return 0, nil
	}
	d, err := horizon(ctx, mirror, text)
	if err != nil && !strings.HasPrefix(sqlerr.Code(err), "22") { // not a data exception
		return 0, err
	}
	if err != nil || d < time.Second || d > longestLifetime {
		return 0, sqlerr.New(sqlerr.InvalidParameterValue,
			"a request must expire after 1 second to 30 days, not \"%s\"", text).WithHint("Give an interval such as '3 days'.")
	}
	return state.Millis(d.Milliseconds()), nil
}

// withoutExpires removes the expires parameter from a statement's field Params, if it has one, and returns its value.
func withoutExpires(st ast.Statement) (ast.Statement, string) {
	switch st.(type) {
	case ast.RunLoad, ast.RunDrill: // they make no request, so the parameter is an error
		return st, ""
	default:
	}
	copied := reflect.New(reflect.TypeOf(st)).Elem()
	copied.Set(reflect.ValueOf(st))
	field := copied.FieldByName("Params")
	if !field.IsValid() || field.Type() != reflect.TypeFor[ast.Params]() {
		return st, ""
	}
	params := field.Interface().(ast.Params)
	isExpires := func(p ast.Param) bool { return p.Name == expiresParameter }
	field.Set(reflect.ValueOf(slices.DeleteFunc(slices.Clone(params), isExpires)))
	return copied.Interface().(ast.Statement), params.Map()[expiresParameter]
}
