package conninfo

import (
	"cmp"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Server is one server with a connection string that reaches only it, whether it is a primary or a standby.
type Server struct{ Address, DSN string }

// Servers returns each server that a connection string lists, or nil if the string is invalid.
func Servers(dsn string) (servers []Server) {
	cfg, err := parse(dsn)
	if err != nil {
		return nil
	}
	hostaddr, isGiven := cfg.RuntimeParams["hostaddr"]
	if !isGiven {
		hostaddr = os.Getenv("PGHOSTADDR")
	}
	if hostaddr != "" && strings.HasPrefix(cfg.Host, "/") { // no host was given
		return Servers(With(dsn, "host", hostaddr, "hostaddr", ""))
	}

	// A server is listed once for each TLS mode.
	hosts := append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port}}, cfg.Fallbacks...)
	hosts = slices.CompactFunc(hosts, func(a, b *pgconn.FallbackConfig) bool { return a.Host == b.Host && a.Port == b.Port })
	addresses := strings.Split(hostaddr, ",")
	for i, h := range hosts {
		server := serverAt(dsn, h.Host, strconv.Itoa(int(h.Port)))
		server.DSN = With(server.DSN, "hostaddr", addresses[min(i, len(addresses)-1)])
		servers = append(servers, server)
	}
	return servers
}

// OtherServer returns the server at HOST or HOST:PORT, with the other parameters of a connection string.
func OtherServer(dsn, address string) Server {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host = strings.Trim(address, "[]")
	}
	if cfg, err := parse(dsn); err == nil {
		port = cmp.Or(port, strconv.Itoa(int(cfg.Port)))
	}
	return serverAt(dsn, host, port)
}

func serverAt(dsn, host, port string) Server {
	return Server{Address: net.JoinHostPort(host, port),
		DSN: With(dsn, "host", host, "port", port, "hostaddr", "", "target_session_attrs", "any")}
}
