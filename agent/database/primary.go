package database

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/config"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/shadow/capture"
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

// OpenPassword stores the password command's output in a file in the data directory, which all connections read.
func OpenPassword(s *config.Settings, log *slog.Logger) error {
	if s.Source.PasswordCommand == "" {
		return nil
	}
	if err := os.MkdirAll(s.Server.DataDir, 0o711); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	s.Source.PasswordFile = filepath.Join(s.Server.DataDir, "primary-password")
	err := renewPassword(context.Background(), s.Source)
	if _, missing := os.Stat(s.Source.PasswordFile); err != nil && missing == nil {
		log.Warn("using the previous password for the primary", "error", err)
		return nil
	}
	return err
}

func renewPassword(ctx context.Context, source config.Source) error {
	password, err := runPasswordCommand(ctx, source.PasswordCommand)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(source.PasswordFile, []byte(password), 0o600); err != nil {
		return fmt.Errorf("store the password for the primary: %w", err)
	}
	return nil
}

// RenewPasswords runs the password command periodically. After a failure, the previous password stays in use.
func RenewPasswords(ctx context.Context, s *config.Settings, log *slog.Logger) error {
	if s.Source.PasswordCommand == "" {
		return nil
	}
	for range pace.Ticks(ctx, passwordInterval) {
		if err := renewPassword(ctx, s.Source); err != nil && ctx.Err() == nil {
			log.Warn("the primary's password could not be renewed", "error", err)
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

// CaptureOptions returns the capture options for a database.
func CaptureOptions(s *config.Settings, name string) (capture.Options, error) {
	dsn, err := SourceDSN(s.Source)
	if err != nil {
		return capture.Options{}, err
	}
	if name != s.Source.Database() {
		dsn = conninfo.With(dsn, "dbname", name)
	}
	return capture.Options{DSN: dsn, Slot: SlotName(s, name), Publication: s.Source.Publication, Failover: s.Source.Failover,
		Triggers: s.Source.Triggers}, nil
}

// SlotName returns the name of a database's replication slot, which must be unique on the primary.
func SlotName(s *config.Settings, name string) string {
	if name == first(s) {
		return s.Source.Slot
	}
	const longest = 63
	plain := notInSlots.ReplaceAllString(strings.ToLower(name), "_")
	if slot := s.Source.Slot + "_" + plain; plain == name && len(slot) <= longest {
		return slot
	}
	sum := fmt.Sprintf("_%08x", crc32.ChecksumIEEE([]byte(name)))
	slot := s.Source.Slot + "_" + plain
	return slot[:min(len(slot), longest-len(sum))] + sum
}

var notInSlots = regexp.MustCompile(`[^a-z0-9_]`)
