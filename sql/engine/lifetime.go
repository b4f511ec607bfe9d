package engine

import (
	"context"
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
	var text string
	if in.Statement, text = withoutExpires(in.Statement); text == "" {
		rows, err := s.mirror.Query(ctx, "SELECT pg_catalog.current_setting($1, true)", expiresSetting)
		if err != nil {
			return 0, err
		}
		if len(rows) != 1 || rows[0][0] == nil {
			return 0, nil
		}
		text = *rows[0][0]
	}
	return readLifetime(ctx, s.mirror, text)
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

// withoutExpires removes the expires parameter from a statement and returns its value.
func withoutExpires(st ast.Statement) (ast.Statement, string) {
	var text string
	take := func(params ast.Params) ast.Params {
		return slices.DeleteFunc(slices.Clone(params), func(p ast.Param) bool {
			if p.Name == expiresParameter {
				text = p.Value
			}
			return p.Name == expiresParameter
		})
	}
	switch s := st.(type) {
	case ast.CreateInstance:
		s.Params = take(s.Params)
		st = s
	case ast.AlterInstance:
		s.Params = take(s.Params)
		st = s
	case ast.InitializeModel:
		s.Params = take(s.Params)
		st = s
	case ast.AlterModel:
		s.Params = take(s.Params)
		st = s
	case ast.TestRelease:
		s.Params = take(s.Params)
		st = s
	case ast.SwitchOver:
		s.Params = take(s.Params)
		st = s
	case ast.CreatePolicy:
		s.Params = take(s.Params)
		st = s
	case ast.AlterPolicy:
		s.Params = take(s.Params)
		st = s
	default:
	}
	return st, text
}
