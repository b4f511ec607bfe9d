package release

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
)

// privilege is one kind of access that a role could have to a relation.
type privilege struct{ Role, Access, Relation string }

// readPrivileges returns the access that the roles with statements on the primary have to the relations of the copy.
// The load runs under one role, so its calls do not show what the others lose.
func (t *measurement) readPrivileges(ctx context.Context, conn *pgx.Conn) (map[privilege]bool, error) {
	var roles []string
	if t.source.Usage != nil {
		for _, u := range t.source.Usage() {
			roles = append(roles, u.Role)
		}
	}

	rows, err := catalog.Rows[struct {
		privilege
		Held bool
	}](ctx, conn, sqlFile("privileges"), roles)
	if err != nil {
		return nil, fmt.Errorf("read the privileges of the application's roles: %w", err)
	}

	held := map[privilege]bool{}
	for _, row := range rows {
		held[row.privilege] = row.Held
	}
	return held, nil
}

// recordLostPrivileges finds the access that roles have lost to relations that still exist, or were created again.
func (t *measurement) recordLostPrivileges(ctx context.Context, conn *pgx.Conn, before map[privilege]bool) error {
	if t.stopped {
		return nil
	}
	after, err := t.readPrivileges(ctx, conn)
	if err != nil {
		return err
	}

	for p, held := range after {
		if before[p] && !held {
			t.LostPrivileges = append(t.LostPrivileges, fmt.Sprintf("role %q loses %s on %s", p.Role, p.Access, p.Relation))
		}
	}
	return nil
}
