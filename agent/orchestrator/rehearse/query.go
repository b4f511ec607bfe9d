package rehearse

import (
	"context"
	"embed"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/orchestrator/local"
)

//go:embed sql
var sqlFiles embed.FS

// sqlFile returns the text of a file in the directory sql. TestSQLFiles checks the names.
func sqlFile(name string) string {
	text, _ := sqlFiles.ReadFile("sql/" + name + ".sql")
	return string(text)
}

// queryRows returns the rows of a query as structs.
func queryRows[T any](ctx context.Context, conn *pgx.Conn, sql string, args ...any) ([]T, error) {
	rows, _ := conn.Query(ctx, sql, args...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[T])
}

// ownerRows runs a query as the owner of a server, on a new connection.
func ownerRows[T any](ctx context.Context, server *local.Lease, sql string, args ...any) ([]T, error) {
	conn, err := server.Connect(ctx, server.Name)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return queryRows[T](ctx, conn, sql, args...)
}
