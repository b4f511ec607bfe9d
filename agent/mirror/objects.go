package mirror

import (
	"context"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
)

// Objects returns a database's schema as of the last copy. It is read once for each copy, and must not be modified.
func (m *Mirror) Objects(ctx context.Context, database string) (objects []catalog.Object, err error) {
	g := m.hold()
	if g == nil {
		return nil, unavailable(errNotReady)
	}
	defer m.release(g)
	if cached, ok := g.objects.Load(database); ok {
		return cached.([]catalog.Object), nil
	}

	err = g.server.administer(ctx, database, func(conn *pgconn.PgConn) error {
		objects, err = catalog.Objects(ctx, conn)
		return err
	})
	if !g.info.OIDsKept { // each copy then has other OIDs and column numbers, which must not be taken for renames
		objects = append(objects, catalog.Object{
			Signature: catalog.Signature{Kind: "global", Name: "OIDs", Hash: strconv.Itoa(g.info.Number)}})
	}
	if err == nil {
		g.objects.Store(database, objects)
	}
	return objects, err
}
