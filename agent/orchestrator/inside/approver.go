package inside

import (
	"context"
	_ "embed" // statements
	"fmt"

	"foreshadow/agent/postgres/restore"

	"github.com/jackc/pgx/v5"
)

// approverSQL makes Approver a member of all roles of the primary.
//
//go:embed approver.sql
var approverSQL string

//go:embed load_path.sql
var loadPathSQL string

// Approvers says whether Approver may read all rows, and act as the owners of the tables.
type Approvers struct{ Read, Own bool }

// grants gives Approver what the instance's plan says.
func (a Approvers) grants(database string) string {
	sql := "GRANT CONNECT ON DATABASE " + pgx.Identifier{database}.Sanitize() + " TO " + Approver + ";"
	if a.Read {
		sql += "ALTER ROLE " + Approver + " BYPASSRLS; GRANT pg_read_all_data TO " + Approver + ";"
	}
	if a.Own {
		sql += approverSQL
	}
	return sql
}

// AddApprover makes the role in an instance of release 1, which had none.
func (s *Server) AddApprover(ctx context.Context, database string, a Approvers) error {
	c, err := s.Connect(ctx, database)
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	return restore.Exec(ctx, c.PgConn(), "CREATE ROLE "+Approver+" LOGIN;"+a.grants(database))
}

// ConnectForLoad opens a session as a role that finds the tables of all schemas, as the application's role may.
func (s *Server) ConnectForLoad(ctx context.Context, role, database string) (*pgx.Conn, error) {
	c, err := s.ConnectAs(ctx, role, database)
	if err != nil {
		return nil, err
	}
	if _, err := c.Exec(ctx, loadPathSQL); err != nil {
		_ = c.Close(context.WithoutCancel(ctx))
		return nil, fmt.Errorf("set the path of a session: %w", err)
	}
	return c, nil
}
