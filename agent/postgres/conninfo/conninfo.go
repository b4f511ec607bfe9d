// Package conninfo parses connection strings and URIs as libpq does, so that a string for psql or pg_dump works here
// too. All connections to a primary or an agent use it.
package conninfo

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/cluster/textfile"
)

// libpqParameters maps the libpq parameters that pgx would mistake for server settings to their environment variables.
// Some have no effect: GSSAPI encryption and compression are never used, and the encoding is always UTF-8.
var libpqParameters = map[string]string{
	"hostaddr": "PGHOSTADDR", "load_balance_hosts": "PGLOADBALANCEHOSTS", "fallback_application_name": "",
	"keepalives": "", "keepalives_idle": "", "keepalives_interval": "", "keepalives_count": "", "tcp_user_timeout": "",
	"ssl_min_protocol_version": "PGSSLMINPROTOCOLVERSION", "ssl_max_protocol_version": "PGSSLMAXPROTOCOLVERSION",
	"gssencmode":  "PGGSSENCMODE",
	"requirepeer": "PGREQUIREPEER", "sslcrl": "PGSSLCRL", "sslcrldir": "PGSSLCRLDIR",
	"client_encoding": "", "replication": "", "sslcompression": "", "gsslib": "", "gssdelegation": "", "requiressl": "",
	"authtype": "", "tty": "",
	"sslkeylogfile": "", "scram_client_key": "", "scram_server_key": "", "oauth_issuer": "", "oauth_client_id": "",
	"oauth_client_secret": "", "oauth_scope": "", PasswordFile: "",
}

// PasswordFile is an extension to libpq's parameters that names a file containing only the password. The file is read
// for each connection, because some passwords expire within minutes.
const PasswordFile = "password_file"

// unsupported lists parameters that cannot be ignored without weakening the requested security.
var unsupported = []string{"requirepeer", "sslcrl", "sslcrldir", "scram_client_key", "scram_server_key"}

// Parse parses a connection string or URI, and applies the environment, the service file and the password file. Its
// errors never contain a password.
func Parse(dsn string) (*pgx.ConnConfig, error) {
	cfg, err := parse(dsn)
	if err != nil {
		return nil, err
	}

	given := map[string]string{}
	for name, variable := range libpqParameters {
		value, there := cfg.RuntimeParams[name]
		delete(cfg.RuntimeParams, name)
		if !there && variable != "" {
			value = os.Getenv(variable)
		}
		if value != "" {
			given[name] = value
		}
	}

	for _, name := range unsupported {
		if given[name] != "" {
			return nil, fmt.Errorf("connection parameter %q is not supported", name)
		}
	}
	if addresses := given["hostaddr"]; addresses != "" {
		if cfg, err = useHostAddr(cfg, dsn, addresses); err != nil {
			return nil, err
		}
	}

	if file := given[PasswordFile]; file != "" {
		text, err := textfile.Read(file)
		if err != nil {
			return nil, fmt.Errorf("read password: %w", err)
		}
		cfg.Password = strings.TrimRight(string(text), "\r\n")
	}
	if err := limitTLS(cfg, given); err != nil {
		return nil, err
	}

	if name := given["fallback_application_name"]; name != "" && cfg.RuntimeParams["application_name"] == "" {
		cfg.RuntimeParams["application_name"] = name
	}
	switch given["load_balance_hosts"] {
	case "", "disable":
	case "random":
		shuffle(&cfg.Config)
	default:
		return nil, invalidValue(given, "load_balance_hosts", "disable or random")
	}

	switch given["gssencmode"] {
	case "", "disable", "prefer":
	case "require":
		return nil, errors.New("GSSAPI encryption (gssencmode=require) is not supported; use TLS with sslmode=verify-full")
	default:
		return nil, invalidValue(given, "gssencmode", "disable, prefer or require")
	}
	return cfg, configureSockets(cfg, given)
}

func invalidValue(given map[string]string, name, allowed string) error {
	return fmt.Errorf("invalid value of connection parameter %s=%s: it must be %s", name, given[name], allowed)
}

// parse wraps pgx.ParseConfig, whose errors quote the string. It returns only the cause, or a generic error if the
// string contains a password.
func parse(dsn string) (*pgx.ConnConfig, error) {
	cfg, err := pgx.ParseConfig(dsn)
	if err == nil {
		return cfg, nil
	}
	var file *os.PathError
	var invalid *pgconn.ParseConfigError
	switch {
	case errors.As(err, &file):
		return nil, fmt.Errorf("read the connection string: %w", file)
	case errors.As(err, &invalid) && !HasPassword(dsn):
		invalid.ConnString = ""
		return nil, fmt.Errorf("read the connection string: %s", strings.TrimPrefix(invalid.Error(), "cannot parse ``: "))
	}
	return nil, errors.New("invalid connection string: " +
		"write it like postgres://user@host:5432/database or host=h user=u dbname=d")
}

// useHostAddr connects to one IP address for each host. TLS and the password file still use the hosts' names, or the
// addresses if there are none.
func useHostAddr(cfg *pgx.ConnConfig, dsn, addresses string) (*pgx.ConnConfig, error) {
	list := strings.Split(addresses, ",")
	if strings.HasPrefix(cfg.Host, "/") { // no host was given
		var err error
		if cfg, err = parse(With(dsn, "host", addresses)); err != nil {
			return nil, err
		}
		for name := range libpqParameters {
			delete(cfg.RuntimeParams, name)
		}
	}

	hosts := []string{cfg.Host}
	for _, f := range cfg.Fallbacks {
		if f.Host != hosts[len(hosts)-1] {
			hosts = append(hosts, f.Host)
		}
	}
	if len(hosts) != len(list) {
		return nil, fmt.Errorf("hostaddr has %d addresses, but there are %d hosts", len(list), len(hosts))
	}

	lookup := cfg.LookupFunc
	cfg.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		for i, h := range hosts {
			if h == host && list[i] != "" {
				return []string{list[i]}, nil
			}
		}
		return lookup(ctx, host)
	}

	for _, a := range list {
		if a != "" && net.ParseIP(a) == nil {
			return nil, fmt.Errorf("hostaddr %q is not an IP address", a)
		}
	}
	return cfg, nil
}

var tlsVersions = map[string]uint16{
	"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13,
}

func limitTLS(cfg *pgx.ConnConfig, given map[string]string) error {
	for _, name := range []string{"ssl_min_protocol_version", "ssl_max_protocol_version"} {
		if given[name] == "" {
			continue
		}
		version, ok := tlsVersions[given[name]]
		if !ok {
			return invalidValue(given, name, "TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3")
		}
		all := []*tls.Config{cfg.TLSConfig}
		for _, f := range cfg.Fallbacks {
			all = append(all, f.TLSConfig)
		}

		for _, t := range all {
			switch {
			case t == nil:
			case name == "ssl_min_protocol_version":
				t.MinVersion = version
			default:
				t.MaxVersion = version
			}
		}
	}
	return nil
}

// shuffle randomizes the order of the hosts, but keeps the order of each host's TLS fallbacks.
func shuffle(cfg *pgconn.Config) {
	var hosts [][]*pgconn.FallbackConfig
	first := &pgconn.FallbackConfig{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}
	for i, f := range append([]*pgconn.FallbackConfig{first}, cfg.Fallbacks...) {
		if last := len(hosts) - 1; i > 0 && hosts[last][0].Host == f.Host && hosts[last][0].Port == f.Port {
			hosts[last] = append(hosts[last], f)
		} else {
			hosts = append(hosts, []*pgconn.FallbackConfig{f})
		}
	}
	rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	all := slices.Concat(hosts...)
	cfg.Host, cfg.Port, cfg.TLSConfig, cfg.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
}
