package frontend

import (
	"context"

	"foreshadow/agent/database"
	"foreshadow/sql/engine"
)

// instanceUpdates says whether the database's instances with follow = on have the primary's schema.
func (v Views) instanceUpdates(d *database.Database) engine.View {
	return func(ctx context.Context, _ engine.Login) (rows [][]any, _ error) {
		for _, listed := range v.o.Instances.Registry.List() {
			i, err := v.o.Instances.Registry.LookupReady(listed.Name)
			if err == nil && i.Config.Follow && listed.Source == d.Name {
				state, message := v.o.Instances.UpdateState(ctx, i)
				rows = append(rows, []any{listed.Name, state, nullIfZero(message)})
			}
		}
		return rows, nil
	}
}
