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

	"foreshadow/agent/postgres"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"

	"github.com/jackc/pgx/v5"
)

// primary is the server that is replaced: where it is on this host, and how clients reach it.
type primary struct {
	Dir     string `json:"dir"`
	BinDir  string `json:"bin_dir"`
	OSUser  string `json:"os_user"`
	Log     string `json:"log"`  // where its standard error goes
	Unit    string `json:"unit"` // of systemd, which starts and stops it; "" if that runs it not, or with the agent
	Port    int    `json:"port"`
	Listen  string `json:"listen"`
	Sockets string `json:"sockets"`
	Group   string `json:"socket_group"` // who may connect to the sockets
	Mode    string `json:"socket_mode"`
	Fixed   bool   `json:"fixed"`   // its command line has its address, which no file changes
	Archive bool   `json:"archive"` // it archives its log

	Timeline int32 `json:"timeline"`
}

//go:embed primary.sql
var primarySQL string

// connect opens one of the agent's own sessions.
func connect(ctx context.Context, dsn string) (*pgx.Conn, error) {
	cfg, err := conninfo.Session(dsn, conninfo.Settings{"application_name": "foreshadow switchover"})
	if err != nil {
		return nil, err
	}
	cfg.DefaultQueryExecMode = pgx.QueryExecModeExec
	return pgx.ConnectConfig(ctx, cfg)
}

// database is one that the agent may enter, which it may not know of postgres.
func (s *Switcher) database() string {
	cfg, err := conninfo.Parse(s.o.DSN)
	if err != nil {
		return "postgres"
	}
	return cmp.Or(cfg.Database, cfg.User)
}

// findPrimary finds the server behind a session on this host. Only here can it be stopped, and be seen to have stopped.
func findPrimary(ctx context.Context, conn *pgx.Conn) (p primary, err error) {
	var backend int
	var standby bool
	if err := conn.QueryRow(ctx, primarySQL).Scan(&backend, &standby, &p.Dir, &p.Port, &p.Listen, &p.Sockets,
		&p.Group, &p.Mode, &p.Fixed, &p.Archive, &p.Timeline); err != nil {
		return p, fmt.Errorf("read where the primary is: %w", err)
	}
	if standby {
		return p, sqlerr.New(sqlerr.ObjectNotInState, "the server in source.dsn is a standby").
			WithHint("Name the primary, or all servers: host=a,b target_session_attrs=read-write.")
	}
	postmaster := parent(backend)
	cwd, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", postmaster))
	if err != nil || !sameFile(cwd, p.Dir) {
		return p, notHere(p.Dir)
	}
	p.Dir = cwd // without links
	program, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", postmaster))
	if err != nil {
		return p, notHere(p.Dir)
	}
	p.BinDir = filepath.Dir(strings.TrimSuffix(program, " (deleted)")) // upgraded since it started
	p.Log, _ = os.Readlink(fmt.Sprintf("/proc/%d/fd/2", postmaster))
	if st, err := os.Stat(p.Log); err != nil || !st.Mode().IsRegular() {
		p.Log = os.DevNull // the server has a log of its own, or its supervisor has
	}
	if p.Unit = unitOf(postmaster); p.Unit == unitOf(os.Getpid()) {
		p.Unit = ""
	}
	if p.OSUser, err = owner(p.Dir); err != nil {
		return p, err
	}
	c, err := p.control()
	if err == nil && c.PID() != postmaster { // as in a container, whose numbers of processes are others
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
		WithDetail("It looked for a server of its own host in %q.", dir).
		WithHint("Run the agent on the primary's host, as root or as the OS user that runs PostgreSQL.")
}

// parent is the process that started another one; 0 if there is none.
func parent(pid int) int {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(b)) {
		if text, ok := strings.CutPrefix(line, "PPid:"); ok {
			n, _ := strconv.Atoi(strings.TrimSpace(text))
			return n
		}
	}
	return 0
}

// owner is the name of the OS user that a data directory belongs to, and so of who runs its server.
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

// address is where its clients are led afterwards, as HOST and PORT.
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

// position is the end of the log that a primary has on disk.
func position(ctx context.Context, conn *pgx.Conn) (history.LSN, error) {
	return scanLSN(conn.QueryRow(ctx, "SELECT pg_current_wal_flush_lsn()::text"))
}

func scanLSN(row pgx.Row) (history.LSN, error) {
	var text string
	if err := row.Scan(&text); err != nil {
		return 0, err
	}
	return history.ParseLSN(text)
}
