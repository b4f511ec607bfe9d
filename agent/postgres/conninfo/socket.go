package conninfo

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/cluster/kernel"
)

// configureSockets applies the keepalive parameters and tcp_user_timeout. Unset ones keep the system's defaults.
func configureSockets(cfg *pgx.ConnConfig, given map[string]string) error {
	numbers := map[string]int{"keepalives": 1}
	found := false
	for _, name := range []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count",
		"tcp_user_timeout"} {
		if given[name] == "" {
			continue
		}
		n, err := strconv.Atoi(given[name])
		if err != nil {
			return invalidValue(given, name, "a whole number")
		}
		numbers[name], found = n, true
	}
	if !found {
		return nil
	}

	// The system's default is 0 or less for libpq, and negative for Go.
	value := func(name string) int { return cmp.Or(numbers[name], -1) }
	seconds := func(name string) time.Duration { return time.Duration(value(name)) * time.Second }
	d := net.Dialer{Timeout: cfg.ConnectTimeout, KeepAlive: -1}
	if numbers["keepalives"] != 0 {
		d.KeepAliveConfig = net.KeepAliveConfig{
			Enable: true, Idle: seconds("keepalives_idle"), Interval: seconds("keepalives_interval"),
			Count: value("keepalives_count"),
		}
	}

	if ms := numbers["tcp_user_timeout"]; ms > 0 && runtime.GOOS == "linux" {
		d.Control = func(network, _ string, c syscall.RawConn) (err error) {
			if network == "unix" {
				return nil
			}
			control := c.Control(func(fd uintptr) {
				err = kernel.SetTCPUserTimeout(fd, ms)
			})
			if err = errors.Join(control, err); err != nil {
				return fmt.Errorf("set tcp_user_timeout: %w", err)
			}
			return nil
		}
	}
	cfg.DialFunc = d.DialContext
	return nil
}
