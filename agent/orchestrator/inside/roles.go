package inside

import (
	"context"
	"os"

	"foreshadow/agent/postgres/restore"
	"foreshadow/sql/lexer"
)

// loadRoles runs the output of pg_dumpall. It ignores errors from existing roles and from memberships in roles that a
// managed service hides.
func (s *Server) loadRoles(ctx context.Context, path string) error {
	if path == "" {
		return nil
	}
	script, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	c, err := s.Connect(ctx, "postgres")
	if err != nil {
		return err
	}
	defer c.Close(context.WithoutCancel(ctx))
	for _, sql := range lexer.Statements(string(script)) {
		if err := restore.Exec(ctx, c.PgConn(), sql); c.IsClosed() {
			return err
		} else if err != nil {
			s.Log.Debug("could not create a role or membership", "error", err)
		}
	}
	return nil
}
