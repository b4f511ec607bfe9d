package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/kernel"
)

// runProgram starts a test with the statement start, runs the user's command on its copy, and returns the statement
// that finishes the test. The test belongs to conn, so the agent cleans up however this process ends.
func (c testCommand) runProgram(ctx context.Context, t terminal, conn *pgx.Conn, start string) (string, error) {
	if _, err := exec.LookPath(c.program[0]); err != nil {
		return "", err
	}

	target, err := c.startTest(ctx, t, conn, start)
	if err != nil {
		return "", err
	}

	running, stop := context.WithCancel(ctx)
	lost := make(chan error, 1)
	go func() {
		lost <- conn.PgConn().WaitForNotification(running) // none is expected
		stop()
	}()
	fmt.Fprintf(t.err, "foreshadow: running %s on the copy\n", c.program[0])
	status, err := runToExit(running, t, c.program, target.environment(os.Environ()))
	stop()

	switch cause := <-lost; {
	case ctx.Err() != nil:
		return "", errors.New("the test was canceled")
	case conn.IsClosed():
		return "", fmt.Errorf("lost the connection to the agent: %w", cause)
	}
	return fmt.Sprint("FINISH TEST RELEASE EXIT ", status), err
}

// startTest returns the address of the copy, once it is under load.
func (c testCommand) startTest(ctx context.Context, t terminal, conn *pgx.Conn, start string) (copyAddress, error) {
	fmt.Fprintf(t.err, "foreshadow: copying predictive instance %q and starting its load\n", c.Instance)
	target := addressOf(conn, c.DSN)
	err := conn.QueryRow(ctx, start).Scan(&target.database, &target.user, &target.password)
	return target, err
}

// runToExit runs a program and returns its exit status as a shell would. It kills the processes that the program
// leaves. All output goes to standard error, because standard output is for the report.
func runToExit(ctx context.Context, t terminal, args, environment []string) (int, error) {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = environment, t.in, t.err, t.err
	// Unlike a background process group, a new session can read from the terminal.
	cmd.SysProcAttr = kernel.WithParentDeathSignal(&syscall.SysProcAttr{Setsid: true}, syscall.SIGKILL)
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = 5 * time.Second

	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, fmt.Errorf("run the command: %w", err)
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails if no process is left

	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal()), nil
	}
	return cmd.ProcessState.ExitCode(), nil
}
