package server

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOnlyTheAgentCanNotifySystemd(t *testing.T) {
	name := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: name, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	t.Setenv("NOTIFY_SOCKET", name)
	notify := serviceManager()
	if left, ok := os.LookupEnv("NOTIFY_SOCKET"); ok {
		t.Errorf("child processes inherit NOTIFY_SOCKET=%s", left)
	}
	notify("READY=1")
	_ = socket.SetReadDeadline(time.Now().Add(time.Minute))
	got := make([]byte, 100)
	n, err := socket.Read(got)
	if err != nil || string(got[:n]) != "READY=1" {
		t.Errorf("notification = %q, %v; want READY=1", got[:n], err)
	}
	serviceManager()("READY=1") // without a socket it does nothing
}
