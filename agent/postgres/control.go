package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Control starts and stops a server that outlives the agent, such as a primary or its successor. It keeps no state, so
// other processes may start or stop the server too. Unlike Server, it never writes settings.
type Control struct {
	binDir, dir string // binDir is "" unless configured
	account     *account
}

// NewControl returns a Control for a data directory, which need not exist yet. binDir and osUser are as in Options.
func NewControl(binDir, dir, osUser string) (*Control, error) {
	dir, err := filepath.Abs(dir)
	if err == nil && binDir == "" {
		_, err = binDirOf(dir)
	}
	if err != nil {
		return nil, err
	}
	a, err := lookupAccount(osUser)
	return &Control{binDir: binDir, dir: dir, account: a}, err
}

func (c *Control) Dir() string { return c.dir }

// BinDir returns the configured program directory, or else the one for the data directory's current version.
func (c *Control) BinDir() string {
	if c.binDir != "" {
		return c.binDir
	}
	dir, _ := binDirOf(c.dir) // on failure, programs are looked up in PATH
	return dir
}

// PID returns the postmaster's process ID, or 0 if the server is not running.
func (c *Control) PID() int { return postmasterPID(c.dir) }

func (c *Control) Running() bool { return c.PID() != 0 }

// Start starts the server with the options of its last start, and returns when it accepts connections or runs as a
// standby. An error includes the last lines of its logs. If ctx ends during recovery, the server keeps recovering.
func (c *Control) Start(ctx context.Context) error {
	if c.Running() {
		return nil
	}
	output := filepath.Join(c.dir, logFile)
	if err := c.WriteFile(logFile, nil); err != nil { // keep only this start's output
		return err
	}
	err := c.StartAgain(ctx, output)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %s | %s", err, tail(output, 0, 5), c.LogTail(5))
}

// Stop performs a fast shutdown. If ctx ends first, the server may keep running or stop later.
func (c *Control) Stop(ctx context.Context) error {
	pid := c.PID()
	if pid == 0 {
		return nil
	}
	err := c.ctl(ctx, "stop", "--mode=fast", "--no-wait") // pg_ctl would also wait for a server that is restarted at once
	for ; err == nil && c.PID() == pid; time.Sleep(20 * time.Millisecond) {
		err = context.Cause(ctx)
	}
	return err
}

// Reload makes the server reload its configuration.
func (c *Control) Reload() error {
	pid := c.PID()
	if pid == 0 {
		return nil
	}
	return syscall.Kill(pid, syscall.SIGHUP)
}

// LogTail returns the last lines of the server's newest log, joined by " | ".
func (c *Control) LogTail(lines int) string {
	names, _ := filepath.Glob(filepath.Join(c.dir, "log", "*"))
	newest, at := filepath.Join(c.dir, logFile), time.Time{}
	for _, name := range names {
		if st, err := os.Stat(name); err == nil && st.ModTime().After(at) {
			newest, at = name, st.ModTime()
		}
	}
	return tail(newest, 0, lines)
}

// Quit performs an immediate shutdown, which frees the server's shared memory. It falls back to Kill.
func (c *Control) Quit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if c.PID() != 0 && c.ctl(ctx, "stop", "--mode=immediate") == nil {
		return nil
	}
	return c.Kill()
}

// Kill ends the server as a crash would, with all its processes.
func (c *Control) Kill() error {
	pid := c.PID()
	if pid == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if !killTree(ctx, pid) {
		return fmt.Errorf("the processes of the server in %q do not exit", c.dir)
	}
	return nil
}

// ctl runs pg_ctl, which waits for the server as long as ctx allows.
func (c *Control) ctl(ctx context.Context, action string, args ...string) error {
	timeout := 24 * time.Hour // crash recovery can be long
	if end, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(end), time.Second)
	}
	args = append([]string{action, "--pgdata=" + c.dir, "--wait", "--silent",
		"--timeout=" + strconv.Itoa(int(timeout/time.Second))}, args...)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer defaultTimerSlack()()
	cmd := c.Command(ctx, "pg_ctl", args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s server in %q: %w: %s", action, c.dir, errors.Join(ctx.Err(), err), lastLines(string(out), 5))
	}
	return nil
}

// Command returns a command that runs a PostgreSQL tool as the server's OS user, without libpq's environment variables.
func (c *Control) Command(ctx context.Context, tool string, args ...string) *exec.Cmd {
	return command(ctx, c.BinDir(), c.account, tool, args)
}

// Run runs a tool, which is killed with its children when ctx ends, and also when the agent dies. An error includes the
// end of its output. The working directory is dir, so that KillProcessesIn finds leftover processes after a crash.
func (c *Control) Run(ctx context.Context, dir, tool string, args ...string) error {
	cmd := c.Command(context.Background(), tool, args...)
	cmd.Dir = dir
	output, err := runGroup(ctx, cmd)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("%s: %w: %s", tool, err, lastLines(output, 5))
	}
	return err
}

// MakeDir creates a directory that only the server's OS user and the agent can enter.
func (c *Control) MakeDir(dir string) error {
	if err := c.account.checkAccess(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.Lchown(dir, c.account.uid, c.account.gid) // never follow a link that the server's user could have planted
}

// WriteFile durably replaces a file that only the server may read. Relative names are in the data directory.
func (c *Control) WriteFile(name string, content []byte) error {
	return c.account.writeFile(c.path(name), content)
}

// ReadFile reads a file, named as for WriteFile. It does not follow a symbolic link, which the server's OS user could
// point at a file that only the agent may read.
func (c *Control) ReadFile(name string) ([]byte, error) {
	f, err := os.OpenFile(c.path(name), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

func (c *Control) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(c.dir, name)
}

// MayRead reports whether the server's OS user can read a file.
func (c *Control) MayRead(ctx context.Context, path string) bool {
	return c.Command(ctx, "test", "-r", path).Run() == nil
}

// StartAgain starts a stopped server with its last options. The server's standard error goes to the file log.
func (c *Control) StartAgain(ctx context.Context, log string) error {
	if err := closeFilesOnExec(); err != nil {
		return err
	}
	restrictPermissions(c.dir)
	return c.ctl(ctx, "start", "--log="+log, "--options="+c.options())
}

// options returns the options of the server's last start, quoted for pg_ctl. They may name a configuration file outside
// the data directory, as on Debian. `pg_ctl restart` would reuse them too, but would first stop any process that has
// reused the PID in a stale postmaster.pid.
func (c *Control) options() string {
	text, _ := c.ReadFile("postmaster.opts") // missing before the first start
	_, options, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	return dataDirOption.ReplaceAllString(options, "")
}

// dataDirOption matches -D, which may still name the directory that this one was copied from.
var dataDirOption = regexp.MustCompile(`"-D" "[^"]*"`)

// Status returns the server's status (starting, ready, standby or stopping), or "" if it is not running.
func (c *Control) Status() string {
	if !c.Running() {
		return ""
	}
	_, _, status := readLock(c.dir)
	return cmp.Or(status, "starting")
}
