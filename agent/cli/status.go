package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/term"

	"foreshadow/agent/config"
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

type statusCommand struct {
	clientFlags
	Config string        `help:"Settings file (YAML) of an agent on this host, used to find its address." placeholder:"FILE"`
	Fleet  bool          `help:"List the databases of all agents, by days left. Needs a member of an account."`
	JSON   bool          `name:"json" help:"Print one JSON object."`
	Watch  time.Duration `help:"Refresh at this interval until Ctrl-C." placeholder:"5s"`
}

func (statusCommand) Help() string {
	return `Connects to a running agent as a client; a read-only login is enough. The default address is 127.0.0.1:6543.
The exit status is 0 when nothing needs attention, 1 when something does, and 2 when the agent does not answer.`
}

// statusTimeout limits one status query, so that a hung agent is reported.
const statusTimeout = 10 * time.Second

// Run shows the status once or, with --watch, until ctx is canceled.
func (c statusCommand) Run(ctx context.Context, t terminal) error {
	settings, err := c.resolveAddress()
	if err != nil {
		return err
	}
	for {
		code := c.show(ctx, t, settings)
		if c.Watch <= 0 {
			if code == 0 {
				return nil
			}
			return failure{code}
		}
		if !pace.Sleep(ctx, c.Watch) {
			return nil
		}
	}
}

// resolveAddress derives default connection parameters from the settings file and the environment.
func (c *statusCommand) resolveAddress() (s *config.Settings, err error) {
	host, port := "127.0.0.1", "6543"
	if c.Config != "" {
		if s, err = readSettings(c.Config); err != nil {
			return nil, err
		}
		if host, port, err = net.SplitHostPort(s.Server.Listen); err != nil {
			host, port = strings.TrimPrefix(s.Server.Listen, "unix:"), "5432" // a socket directory
		}
		if ip := net.ParseIP(host); host == "" || ip.IsUnspecified() {
			host = "127.0.0.1"
		}
		c.defaults = [][2]string{{"dbname", cmp.Or(os.Getenv("PGDATABASE"), s.Source.Database())}}
	}
	port = cmp.Or(os.Getenv("PGPORT"), port)
	if c.DSN == "" && c.Port == 0 && port == "0" { // the agent picks a new port at each start
		return nil, errors.New("the agent's port is not known; give --port")
	}
	c.defaults = append(c.defaults, [2]string{"host", cmp.Or(os.Getenv("PGHOST"), host)}, [2]string{"port", port})
	return s, nil
}

// show prints the current status and returns the exit status.
func (c statusCommand) show(ctx context.Context, t terminal, settings *config.Settings) int {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	r, err := c.ask(ctx, t)
	if err != nil {
		return c.reportUnreachable(ctx, t, settings, err)
	}
	if c.JSON {
		if err := json.NewEncoder(t.out).Encode(r); err != nil {
			return 2
		}
	} else {
		colored := colors(t.out)
		if c.Watch > 0 && colored {
			fmt.Fprint(t.out, "\x1b[H\x1b[2J")
		}
		r.print(t.out, colored)
	}
	return r.exitStatus()
}

// statusReport is the status of one agent or of the fleet.
type statusReport interface {
	print(out io.Writer, colored bool)
	exitStatus() int
}

func (r *agentStatus) exitStatus() int { return min(1, len(r.Attention)) }

// colors reports whether out is a terminal with colors enabled.
func colors(out io.Writer) bool {
	return isTerminal(out) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

func isTerminal(out io.Writer) bool {
	f, ok := out.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func (c statusCommand) ask(ctx context.Context, t terminal) (statusReport, error) {
	config, err := c.config(t)
	if err != nil {
		return nil, err
	}
	r := &agentStatus{Agent: net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port)))}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { r.Unchecked = append(r.Unchecked, n.Message) }
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if c.Fleet {
		return readFleet(ctx, conn)
	}
	return r, r.read(ctx, conn)
}

// reportUnreachable explains why no status is available, using local information about the agent.
func (c statusCommand) reportUnreachable(ctx context.Context, t terminal, settings *config.Settings, err error) int {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok { // the agent responded with an error
		status(sqlerr.New(pg.Code, "%s", pg.Message).WithHint("%s", pg.Hint), t.err)
		return 2
	}
	why, known := err.Error(), ""
	if op := (*net.OpError)(nil); errors.As(err, &op) {
		why = op.Error()
	}
	if settings != nil {
		known = health(ctx, settings.Server.AdminListen)
		if last, err := exec.CommandContext(ctx, "journalctl", "--unit=foreshadow", "--lines=1", "--output=cat",
			"--quiet", "--no-pager").Output(); err == nil && len(last) > 0 {
			known += "its last log line: " + string(last)
		}
	}
	if c.JSON {
		_ = json.NewEncoder(t.out).Encode(map[string]string{"error": why, "known": strings.TrimSpace(known)})
		return 2
	}
	fmt.Fprintf(t.err, "foreshadow: the agent does not answer: %s\n%s", why, known)
	fmt.Fprintln(t.err, "hint: See the agent's log: journalctl -u foreshadow -n 20, or the container's log.")
	return 2
}

// health queries /readyz of an agent that is not serving clients, for example during a rebuild.
func health(ctx context.Context, addr string) string {
	if addr == "" {
		return ""
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/readyz", nil)
	if err != nil {
		return ""
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return "its process does not answer at " + addr + " either\n"
	}
	defer answer.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 1000))
	return "its process runs: " + strings.TrimSpace(string(text)) + "\n"
}
