package switchover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/cluster/pace"
)

// run runs a user-configured command in a shell. When ctx ends, it kills the command's process group.
func run(ctx context.Context, command string, env ...string) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", command)
	cmd.Env = append(os.Environ(), env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // background processes may keep the output open
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	err := cmd.Run()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return nil
	}
	return fmt.Errorf("%w: %s", err, oneLine(output.String()))
}

// execPooler runs a command on PgBouncer's console, which supports only the simple query protocol.
func (s *Switcher) execPooler(ctx context.Context, command string) error {
	cfg, err := conninfo.Parse(s.o.Pooler)
	if err != nil {
		return err
	}
	conn, err := pgconn.ConnectConfig(ctx, &cfg.Config)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	_, err = conn.Exec(ctx, command).ReadAll()
	return err
}

// releaseClients undoes holdClients. It is safe to call if holdClients never ran.
func (s *Switcher) releaseClients(ctx context.Context) error {
	if s.o.Pooler == "" {
		return nil
	}
	var err error
	for range 10 {
		err = s.execPooler(ctx, "RESUME")
		if answer := (*pgconn.PgError)(nil); err == nil || errors.As(err, &answer) { // a PgError means that it was not paused
			return nil
		}
		if !pace.Sleep(ctx, time.Second) {
			break
		}
	}
	s.o.Log.Error("clients still wait in PgBouncer: run RESUME on its console", "error", err)
	return fmt.Errorf("clients still wait in PgBouncer, run RESUME on its console: %w", err)
}
