package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
)

// SourceDSN adds the password to the connection string. A password file is reread for each connection.
func SourceDSN(s config.Source) (string, error) {
	if s.PasswordFile != "" {
		dsn := conninfo.With(s.DSN, conninfo.PasswordFile, s.PasswordFile)
		_, err := conninfo.Parse(dsn)
		return dsn, err
	}
	if s.PasswordCommand != "" {
		password, err := runPasswordCommand(context.Background(), s.PasswordCommand)
		return conninfo.With(s.DSN, "password", password), err
	}
	return s.DSN, nil
}

// passwordInterval is how often the password command runs. AWS tokens are valid for 15 minutes.
const passwordInterval = 5 * time.Minute

// runPasswordCommand returns the command's output. Errors can include its standard error.
func runPasswordCommand(ctx context.Context, command string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	text, err := exec.CommandContext(ctx, "/bin/sh", "-c", command).Output()
	password := strings.TrimRight(string(text), "\r\n")
	var failed *exec.ExitError
	switch {
	case errors.As(err, &failed):
		return "", fmt.Errorf("run source.password-command: %w: %s", err, strings.TrimSpace(string(failed.Stderr)))
	case err != nil:
		return "", fmt.Errorf("run source.password-command: %w", err)
	case password == "":
		return "", errors.New("run source.password-command: it printed no password")
	}
	return password, nil
}

// openPassword stores the password command's output in a file in the data directory, which all connections read.
func (a *Agent) openPassword() error {
	s := a.settings
	if s.Source.PasswordCommand == "" {
		return nil
	}
	if err := os.MkdirAll(s.Server.DataDir, 0o711); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	s.Source.PasswordFile = a.dir("primary-password")
	err := a.renewPassword(context.Background())
	if _, missing := os.Stat(s.Source.PasswordFile); err != nil && missing == nil {
		a.log.Warn("using the previous password for the primary", "error", err)
		return nil
	}
	return err
}

func (a *Agent) renewPassword(ctx context.Context) error {
	source := a.settings.Source
	password, err := runPasswordCommand(ctx, source.PasswordCommand)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(source.PasswordFile, []byte(password), 0o600); err != nil {
		return fmt.Errorf("store the password for the primary: %w", err)
	}
	return nil
}

// renewPasswords runs the password command periodically. After a failure, the previous password stays in use.
func (a *Agent) renewPasswords(ctx context.Context) error {
	if a.settings.Source.PasswordCommand == "" {
		return nil
	}
	for range pace.Ticks(ctx, passwordInterval) {
		if err := a.renewPassword(ctx); err != nil && ctx.Err() == nil {
			a.log.Warn("the primary's password could not be renewed", "error", err)
		}
	}
	return nil
}

// Connect opens a session on a database of the primary.
func Connect(ctx context.Context, s *config.Settings, database string, with conninfo.Settings) (*pgx.Conn, error) {
	source, err := CaptureOptions(s, database)
	if err != nil {
		return nil, err
	}
	c, err := conninfo.Session(source.DSN, with)
	if err != nil {
		return nil, err
	}
	c.ConnectTimeout = 10 * time.Second
	return pgx.ConnectConfig(ctx, c)
}
