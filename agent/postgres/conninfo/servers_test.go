package conninfo

import (
	"fmt"
	"strings"
	"testing"
)

// describe returns where a server's connection string leads.
func describe(t *testing.T, server Server) string {
	t.Helper()
	cfg, err := Parse(server.DSN)
	if err != nil {
		t.Fatalf("%s: %v", server.DSN, err)
	}
	if cfg.ValidateConnect != nil || cfg.User != "u" || strings.Contains(Where(server.DSN), ",") {
		t.Errorf("%s does not reach one server of any kind as user u", server.DSN)
	}
	return server.Address
}

func TestEachListedServerGetsItsOwnConnectionString(t *testing.T) {
	t.Parallel()
	for dsn, want := range map[string]string{
		"host=a,b port=1,2 user=u target_session_attrs=read-write": "[a:1 b:2]",
		"postgres://u@a:1,b:2/shop?target_session_attrs=primary":   "[a:1 b:2]",
		"host=a,a port=1,2 user=u":                                 "[a:1 a:2]",
		"host=a,b port=1 hostaddr=127.0.0.1,127.0.0.2 user=u":      "[a:1 b:1]",
		"host=/run port=1 hostaddr=127.0.0.1,127.0.0.2 user=u":     "[127.0.0.1:1 127.0.0.2:1]",
		"host=/run port=1 user=u":                                  "[/run:1]",
	} {
		var got []string
		for _, server := range Servers(dsn) {
			got = append(got, describe(t, server))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("servers of %s = %v, want %s", dsn, got, want)
		}
	}
}

func TestOtherServerKeepsThePortUnlessItHasOne(t *testing.T) {
	t.Parallel()
	const dsn = "host=a,b port=7 hostaddr=127.0.0.1,127.0.0.2 user=u target_session_attrs=primary"
	for address, want := range map[string]string{"c": "c:7", "c:8": "c:8", "::1": "[::1]:7", "[::1]:8": "[::1]:8"} {
		if got := describe(t, OtherServer(dsn, address)); got != want {
			t.Errorf("server at %s = %s, want %s", address, got, want)
		}
	}
}
