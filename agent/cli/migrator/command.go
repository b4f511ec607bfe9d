// Package migrator runs a user's migration command for foreshadow test, so that it connects to the copy under test
// instead of its usual database. It redirects the addresses in the command's arguments and variables, serves the copy
// on a loopback port, and can cut the command off from the network. foreshadow record also uses it, to run a test suite
// with a proxy's host and port. It must never print an argument or a variable's value, because these can contain
// passwords.
package migrator

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"foreshadow/sql/sqlerr"
)

// IsolatedArgument is the first argument with which this program starts itself. It must then call ExecIsolated.
const IsolatedArgument = "exec-isolated"

// Route says how a command reaches the copy.
type Route string

const (
	// Auto uses the proxy, unless the command cannot reach or does not trust it.
	Auto Route = "auto"
	// Proxy gives the command a loopback port of this process, which handles TLS to the agent.
	Proxy Route = "proxy"
	// Direct gives the command the agent's address.
	Direct Route = "direct"
)

// Command is a migration tool's command.
type Command struct {
	Args, Env []string
	Dir       fs.FS    // WorkingDirectory, for its .env files; may be nil
	Keep      []string // variables that are not redirected, and .env files that cause no refusal
	Route     Route
	Isolate   bool // run it in a network namespace that contains only the proxy
	Input     io.Reader
	Output    io.Writer // for both output streams and for messages
	Stdout    io.Writer // if set, replaces Output for standard output

	// Waited, if set, is called while the command runs, each time that it has waited for a CPU.
	Waited func(time.Duration)

	dotenv []string // the assignments of the .env files, those that take precedence first
}

// CheckProgram returns an error if the command's first word is not a program.
func (c Command) CheckProgram() error {
	_, err := exec.LookPath(c.Args[0])
	if err != nil && strings.ContainsAny(c.Args[0], "=: ") { // the error quotes the word, which may contain a password
		return sqlerr.New(sqlerr.InvalidParameterValue, "the first word after -- is not a program").
			WithHint("Give the program and its arguments as separate words, and set variables with env.")
	}
	return err
}

// Check returns the reason why the command cannot be run on a copy, without running it.
func (c Command) Check(ctx context.Context) error {
	if err := c.CheckProgram(); err != nil {
		return err
	}
	if _, err := c.redirectArguments(Address{}); err != nil {
		return err
	}
	if _, err := c.withDotenv(); err != nil {
		return err
	}

	switch {
	case !c.Isolate:
		return nil
	case c.Route == Direct:
		return sqlerr.New(sqlerr.InvalidParameterValue, "--isolate conflicts with --connect=direct").
			WithHint("An isolated command can reach only the proxy.")
	case c.runsElsewhere():
		return sqlerr.New(sqlerr.InvalidParameterValue, "--isolate cannot confine a container or a remote command").
			WithHint("Run the migration tool itself, or omit --isolate.")
	}
	return checkIsolation(ctx)
}

// launcher matches the programs that run a command with another loopback interface, as an argument or in a script.
var launcher = regexp.MustCompile(`(^|[;&|(\n]|\bsudo |\bexec )\s*(/\S*/)?` +
	`(docker|docker-compose|podman|podman-compose|nerdctl|kubectl|ssh)(\.exe)?(\s|$)`)

// wrapper matches programs that run their arguments as a command. For others, "docker" may name an environment.
var wrapper = regexp.MustCompile(`^(env|sudo|time|timeout|nice|sh|bash|dash|zsh|cmd|powershell|pwsh)$`)

var windowsExtension = regexp.MustCompile(`\.(exe|bat|cmd)$`)

// programName returns the name of a program without its directory and extension. Windows and macOS ignore its case.
func programName(path string) string {
	return windowsExtension.ReplaceAllString(strings.ToLower(filepath.Base(path)), "")
}

func (c Command) runsElsewhere() bool {
	if wrapper.MatchString(programName(c.Args[0])) {
		return slices.ContainsFunc(c.Args, launcher.MatchString)
	}
	return launcher.MatchString(c.Args[0]) || launcher.MatchString(programName(c.Args[0]))
}

// Run runs the command on the copy at target, and returns its exit status.
func (c Command) Run(ctx context.Context, target Address) (int, error) {
	c, err := c.withDotenv()
	if err != nil {
		return 0, err
	}
	if runtime.GOOS == "windows" {
		c = c.withUppercaseNames()
	}

	needsAgentAddress := c.Route == Auto && c.runsElsewhere()
	if c.Route == Direct || needsAgentAddress {
		return c.runDirectly(ctx, target)
	}

	p, err := newProxy(target)
	if err != nil {
		return 0, err
	}
	defer p.close()

	run := c.runWithProxy
	if c.Isolate {
		run = c.runIsolated
	}
	status, err := run(ctx, p)

	rejectedCertificate := p.sawHandshake.Load() && !p.sawLogin.Load()
	if status != 0 && rejectedCertificate {
		fmt.Fprintln(c.Output, "foreshadow: the command did not accept the proxy's certificate. "+
			"For the test, turn off TLS in its settings, or let it trust the file that PGSSLROOTCERT names.")
	}
	return status, err
}

func (c Command) runDirectly(ctx context.Context, target Address) (int, error) {
	cmd, err := c.process(ctx, target, nil)
	if err != nil {
		return 0, err
	}
	return c.runToExit(cmd)
}

func (c Command) runWithProxy(ctx context.Context, p *proxy) (int, error) {
	listener, err := net.Listen("tcp", proxyHost+":0")
	if err != nil {
		return 0, fmt.Errorf("open the proxy's port: %w", err)
	}
	stop, err := p.serve(listener)
	if err != nil {
		return 0, err
	}
	defer stop()

	port := strconv.Itoa(listener.Addr().(*net.TCPAddr).Port)
	cmd, err := c.process(ctx, p.address(port), p.variables)
	if err != nil {
		return 0, err
	}
	refusals := newRefusalWatcher(port)
	if c.Route == Auto && !p.target.isLoopback() {
		cmd.Stdout = io.MultiWriter(c.Output, refusals)
		cmd.Stderr = cmd.Stdout
	}

	status, err := c.runToExit(cmd)
	if err != nil || ctx.Err() != nil || p.sawLogin.Load() {
		return status, err
	}

	// A script may start a container, and a tool may trust only the agent's certificate. Repeat the command only on
	// evidence that it failed at the proxy, because otherwise it may have used another database.
	failedAtProxy := status != 0 && (refusals.found || p.sawHandshake.Load())
	if !failedAtProxy {
		fmt.Fprintln(c.Output, "foreshadow: warning: the command did not log in to the copy. "+
			"If it used its own settings, check that database, and add --isolate. If it starts a container, add --connect=direct.")
		return status, nil
	}
	if c.Route == Proxy {
		return status, nil
	}
	fmt.Fprintln(c.Output, "foreshadow: the command could not use the proxy; running it again as with --connect=direct")
	return c.runDirectly(ctx, p.target)
}
