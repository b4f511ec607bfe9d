package rehearse

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"foreshadow/agent/orchestrator/inside"
	"foreshadow/agent/orchestrator/local"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

type constraint struct {
	OID                int64
	Table, Name, Owner string
	Unsafe             bool
}

// checkConstraints revalidates all foreign keys and check constraints, as the owners of their tables.
func checkConstraints(ctx context.Context, server *local.Lease, conn *pgx.Conn) Step {
	all, err := queryRows[constraint](ctx, conn, sqlFile("drill_constraints"))
	if err != nil {
		return check("constraints", Unknown, sqlerr.From(err).Message)
	}
	var violated, unknown []string
	for _, c := range all {
		name := strings.Trim(c.Name, `"`) + " of " + c.Table
		var refused interface{ SQLState() string }
		switch err := validate(ctx, server, conn, c); {
		case err == nil:
		case errors.As(err, &refused) && strings.HasPrefix(refused.SQLState(), "23"):
			violated = append(violated, name)
		default:
			unknown = append(unknown, name+": "+sqlerr.From(err).Message)
		}
	}
	switch {
	case violated != nil:
		return check("constraints", Fail, "violated: "+strings.Join(violated, ", "))
	case unknown != nil:
		return check("constraints", Unknown, strings.Join(unknown, "; "))
	}
	return check("constraints", Pass, fmt.Sprintf("%d foreign keys and checks hold", len(all)))
}

// validate marks a constraint as not valid, which requires a superuser, and then validates it as the table owner.
func validate(ctx context.Context, server *local.Lease, conn *pgx.Conn, c constraint) error {
	if c.Unsafe {
		return errors.New("it calls a function, and the owner of the table is a superuser")
	}
	if _, err := conn.Exec(ctx, "UPDATE pg_constraint SET convalidated = false WHERE oid = $1::int8::oid", c.OID); err != nil {
		return err
	}
	owner, err := connectOwner(ctx, server, c.Owner)
	if err != nil {
		return err
	}
	defer owner.Close(context.WithoutCancel(ctx))
	_, err = owner.Exec(ctx, "ALTER TABLE "+c.Table+" VALIDATE CONSTRAINT "+c.Name)
	return err
}

func connectOwner(ctx context.Context, server *local.Lease, role string) (*pgx.Conn, error) {
	if role == inside.Owner {
		return server.Connect(ctx, server.Name)
	}
	return server.ConnectAs(ctx, role, server.Name)
}
