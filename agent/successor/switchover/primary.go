package switchover

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/sqlerr"
)

// primary describes the server to be replaced: its location on this host and its client addresses.
type primary struct {
	Dir     string `json:"dir"`
	BinDir  string `json:"bin_dir"`
	OSUser  string `json:"os_user"`
	Log     string `json:"log"`  // destination of its standard error
	Unit    string `json:"unit"` // its systemd unit; "" if it has none or shares the agent's
	Port    int    `json:"port"`
	Listen  string `json:"listen"`
	Sockets string `json:"sockets"`
	Group   string `json:"socket_group"` // unix_socket_group
	Mode    string `json:"socket_mode"`
	Fixed   bool   `json:"fixed"`   // the address is set on the command line, which overrides the files
	Archive bool   `json:"archive"` // WAL archiving is on

	Timeline int32 `json:"timeline"`
}

//go:embed primary.sql
var primarySQL string

func connect(ctx context.Context, dsn string) (*pgx.Conn, error) {
	cfg, err := conninfo.Session(dsn, conninfo.Settings{"application_name": "foreshadow switchover"})
	if err != nil {
		return nil, err
	}
	cfg.DefaultQueryExecMode = pgx.QueryExecModeExec
	return pgx.ConnectConfig(ctx, cfg)
}

// database returns a database that the agent may connect to. The database postgres may be closed to it.
func (s *Switcher) database() string {
	cfg, err := conninfo.Parse(s.o.DSN)
	if err != nil {
		return "postgres"
	}
	return cmp.Or(cfg.Database, cfg.User)
}

// findPrimary locates the session's server on this host. The agent can stop only a local server and verify that it has
// stopped.
func findPrimary(ctx context.Context, conn *pgx.Conn) (p primary, err error) {
	var backend int
	var standby bool
	if err := conn.QueryRow(ctx, primarySQL).Scan(&backend, &standby, &p.Dir, &p.Port, &p.Listen, &p.Sockets,
		&p.Group, &p.Mode, &p.Fixed, &p.Archive, &p.Timeline); err != nil {
		return p, fmt.Errorf("read the primary's location: %w", err)
	}
	if standby {
		return p, sqlerr.New(sqlerr.ObjectNotInState, "the server in source.dsn is a standby").
			WithHint("Name the primary, or all servers: host=a,b target_session_attrs=read-write.")
	}

	postmaster := postgres.Parent(backend)
	cwd, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", postmaster))
	if err != nil || !sameFile(cwd, p.Dir) {
		return p, notHere(p.Dir)
	}
	p.Dir = cwd // symlinks resolved
	program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", postmaster))
	if err != nil {
		return p, notHere(p.Dir)
	}

	p.BinDir = filepath.Dir(strings.TrimSuffix(program, " (deleted)")) // the binary was upgraded after the start
	p.Log, _ = os.Readlink(fmt.Sprintf("/proc/%d/fd/2", postmaster))
	if st, err := os.Stat(p.Log); err != nil || !st.Mode().IsRegular() {
		p.Log = os.DevNull // the logging collector or a service manager handles the log
	}
	if p.Unit = unitOf(postmaster); p.Unit == unitOf(os.Getpid()) {
		p.Unit = ""
	}
	if p.OSUser, err = owner(p.Dir); err != nil {
		return p, err
	}

	c, err := p.control()
	if err == nil && c.PID() != postmaster { // for example, in a different PID namespace
		err = notHere(p.Dir)
	}
	return p, err
}

func sameFile(a, b string) bool {
	one, err1 := os.Stat(a)
	other, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(one, other)
}

func notHere(dir string) error {
	return sqlerr.New(sqlerr.FeatureNotSupported, "the agent cannot control the primary's server").
		WithDetail("No local server was found in %q.", dir).
		WithHint("Use an agent on the primary's host, which runs as root or as the OS user that runs PostgreSQL.")
}

// owner returns the OS user that owns a data directory and therefore runs its server.
func owner(dir string) (string, error) {
	st, err := os.Stat(dir)
	if err != nil {
		return "", notHere(dir)
	}
	uid := int(st.Sys().(*syscall.Stat_t).Uid)
	if me := os.Geteuid(); me != 0 && me != uid {
		return "", notHere(dir)
	}
	u, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return "", fmt.Errorf("find the OS user that runs the primary: %w", err)
	}
	return u.Username, nil
}

func (p *primary) control() (*postgres.Control, error) {
	return postgres.NewControl(p.BinDir, p.Dir, p.OSUser)
}

func (p *primary) address() (host string, port int) {
	host, _, _ = strings.Cut(p.Listen, ",")
	switch host = strings.TrimSpace(host); host {
	case "*", "0.0.0.0", "::":
		host = "localhost"
	case "":
		host, _, _ = strings.Cut(p.Sockets, ",")
	}
	return strings.TrimSpace(host), p.Port
}
