package cli

import (
	"net"
	"os"
)

// serviceManager returns a function that reports the service state to systemd (Type=notify), or does nothing without
// systemd. It unsets NOTIFY_SOCKET, or the PostgreSQL child processes would report there too.
func serviceManager() (tell func(state string)) {
	name := os.Getenv("NOTIFY_SOCKET")
	_ = os.Unsetenv("NOTIFY_SOCKET") // fails only for malformed names
	return func(state string) {
		if name == "" {
			return
		}
		conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: name, Net: "unixgram"})
		if err != nil {
			return // systemd detects an exit without notification
		}
		_, _ = conn.Write([]byte(state))
		_ = conn.Close()
	}
}
