package inside

import (
	"context"
	_ "embed" // for go:embed
	"fmt"

	"github.com/jackc/pgx/v5"

	"foreshadow/sql/quote"
)

// approverSQL makes Approver a member of all roles of the primary.
//
//go:embed approver.sql
var approverSQL string

//go:embed load_path.sql
var loadPathSQL string

// Approvers specifies whether Approver may read all rows and act as the table owners.
type Approvers struct{ Read, Own bool }

func (a Approvers) grants(database string) string {
	sql := "GRANT CONNECT ON DATABASE " + quote.Ident(database) + " TO " + Approver + ";"
	if a.Read {
		sql += "ALTER ROLE " + Approver + " BYPASSRLS; GRANT pg_read_all_data TO " + Approver + ";"
	}
	if a.Own {
		sql += approverSQL
	}
	return sql
}

// AddApprover creates Approver in an instance built by release 1, which did not have the role.
func (s *Server) AddApprover(ctx context.Context, database string, a Approvers) error {
	return s.Exec(ctx, Owner, database, "CREATE ROLE "+Approver+" LOGIN;"+a.grants(database))
}

// ConnectForLoad opens a session whose search_path contains all schemas, because the application's search_path may
// include any of them.
func (s *Server) ConnectForLoad(ctx context.Context, role, database string) (*pgx.Conn, error) {
	c, err := s.ConnectAs(ctx, role, database)
	if err != nil {
		return nil, err
	}
	if _, err := c.Exec(ctx, loadPathSQL); err != nil {
		_ = c.Close(context.WithoutCancel(ctx))
		return nil, fmt.Errorf("set search_path: %w", err)
	}
	return c, nil
}
