package engine

import (
	"context"

	"foreshadow/sql/ast"
)

// alterInstance has the mirror parse the horizon, as CREATE does.
func alterInstance(st ast.AlterInstance) handler {
	return governed("ALTER PREDICTIVE INSTANCE", st, "",
		func(ctx context.Context, s *proposer, in *Intent) (skip bool, err error) {
			if skip, err := existing(st.Name, st.IfExists)(ctx, s, in); skip || err != nil {
				return skip, err
			}
			in.Horizon, err = horizon(ctx, s.mirror, st.Params.Map()["horizon"])
			return false, err
		})
}
