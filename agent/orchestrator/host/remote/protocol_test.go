package remote

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/sql/history"
	"foreshadow/sql/sqlerr"
)

// An example is a call whose messages are in testdata/messages.txt.
type example struct {
	name string
	invocation
	answer
}

func onHost(method string, args ...any) invocation { return invocation{"", method, args} }

func onServer(method string, args ...any) invocation { return invocation{"shop", method, args} }

var (
	spec = host.Spec{Settings: map[string]string{"work_mem": "4MB"}, ClockOffset: time.Hour, Empty: true,
		Baseline: "base", Nice: 10, Major: 15, Locales: []string{"de_DE.UTF-8"}, CronDatabase: "jobs"}
	upgrade  = host.Upgrade{BinDir: "/pg/18/bin", InitArgs: []string{"-k"}, Args: []string{"--link"}}
	steps    = [][2]string{{"initdb", ""}, {"check", "line 1\nline 2"}}
	diskFull = &sqlerr.Error{Severity: "ERROR", Code: "53100", Message: "message", Detail: "detail", Hint: "hint",
		Position: 7, Where: "where", Schema: "schema", Table: "table", Column: "column", DataType: "type",
		Constraint: "constraint", Routine: "routine"}
)

var examples = []example{
	{"servers", onHost("Servers"), answer{result: []string{"base", "shop"}}},
	{"no servers", onHost("Servers"), answer{result: []string(nil)}},
	{"disk", onHost("Disk"), answer{result: host.Disk{Free: 1, Total: 2, Reflinks: true}}},
	{"start time", onHost("StartedAt"), answer{result: time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)}},
	{"find upgrade", onHost("FindUpgrade", 18, "/pg"), answer{result: "/pg/18/bin"}},
	{"unknown options", onHost("UnknownOptions", "/pg/18/bin", []string{"a", "b"}), answer{result: []string{"b"}}},

	{"create", onServer("Create", spec), answer{}},
	{"end loading", onServer("EndLoading", spec), answer{}},
	{"copy", onServer("CopyFrom", "base"), answer{}},
	{"take files", onServer("TakeFiles", "used"), answer{}},
	{"prepare copy", onServer("PrepareCopy", "base"), answer{}},
	{"sync", onServer("Sync"), answer{}},
	{"restore", onServer("Restore", `tar -x < "backup"`), answer{}},
	{"adopt", onServer("Adopt"), answer{}},
	{"upgrade", onServer("Upgrade", upgrade), answer{steps: steps, result: ""}},
	{"refused upgrade", onServer("Upgrade", upgrade), answer{steps: steps, result: "incompatible"}},
	{"remove", onServer("Remove"), answer{}},

	{"start", onServer("Start", spec), answer{}},
	{"start with defaults", onServer("Start", host.Spec{}), answer{}},
	{"stop", onServer("Stop"), answer{}},
	{"escaped server name", invocation{server: "a b&ü", method: "Stop"}, answer{}},
	{"kill", onServer("Kill"), answer{}},
	{"freeze", onServer("Freeze", uint32(42)), answer{}},
	{"thaw", onServer("Thaw"), answer{}},
	{"status", onServer("Status"), answer{result: host.Status{Running: true}}},
	{"start log", onServer("StartLog"), answer{result: "ready\n"}},
	{"checkpoint", onServer("Checkpoint"), answer{result: history.LSN(1<<63 + 1)}},

	{"size", onServer("Size", "pg_wal"), answer{result: int64(1 << 40)}},
	{"read head", onServer("ReadHead", "base/1/2", int64(3)), answer{result: []byte{0, 1, 255}}},
	{"create relation", onServer("CreateRelation", "base/1/2", int64(1<<40), []byte{0, 1, 255}), answer{}},
	{"create relation without head", onServer("CreateRelation", "base/1/2", int64(0), []byte(nil)), answer{}},
	{"remove relations", onServer("RemoveRelations", []string{"base/1/2", "base/1/3"}), answer{}},
	{"cut WAL", onServer("CutWAL", "000000010000000000000002", int64(40)), answer{}},
	{"CPU times", onServer("CPUTimes", uint32(42)), answer{result: host.CPUTimes{Running: 1, Waiting: 2}}},
	{"usage", onServer("Usage"), answer{result: host.Usage{Busy: 1, Idle: 2, Server: 3}}},

	{"error with SQLSTATE", onServer("Sync"), answer{err: diskFull}},
	{"error without SQLSTATE", onServer("StartLog"), answer{result: "", err: errors.New("server was not started")}},
	{"error after steps", onServer("Upgrade", upgrade), answer{steps: steps, result: "", err: diskFull}},
}

// The messages between client and server must equal the recorded ones. Each side therefore also reads exactly what the
// other side of the recorded release would send.
func TestClientAndServerExchangeRecordedMessages(t *testing.T) {
	t.Parallel()
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			pod := fakeHost{answer: e.answer, received: make(chan invocation, 1)}
			agent := NewHost(compareMessages(t, e.name, serve(t, pod)))

			if got := callMethod(t.Context(), agent, e.invocation); !reflect.DeepEqual(got, e.answer) {
				t.Fatalf("the client returned %#v, want %#v", got, e.answer)
			}
			if len(pod.received) == 0 {
				t.Fatalf("the host received no call, want %+v", e.invocation)
			}
			if got := <-pod.received; !reflect.DeepEqual(got, e.invocation) {
				t.Errorf("the host received %+v, want %+v", got, e.invocation)
			}
		})
	}
}

func TestEveryMethodHasRecordedMessages(t *testing.T) {
	t.Parallel()
	withoutRoute := []string{"Control", "ConnConfig", "Socket"}
	for _, methods := range []reflect.Type{reflect.TypeFor[host.Host](), reflect.TypeFor[host.Control]()} {
		for method := range methods.Methods() {
			hasExample := slices.ContainsFunc(examples, func(e example) bool { return e.method == method.Name })
			if !hasExample && !slices.Contains(withoutRoute, method.Name) {
				t.Errorf("%s.%s has no example", methods, method.Name)
			}
		}
	}
}

func TestServerAnswersUnexpectedRequestsAsRecorded(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		invocation
		accepted bool
	}{
		"field of a later release": {onServer("Start", map[string]int{"Later": 1}), true},
		"route of a later release": {onServer("Later", 1), false},
		"method without route":     {onServer("ConnConfig", "role", "database"), false},
		"host route on a server":   {onServer("Disk"), false},
		"server route on the host": {onHost("Remove"), false},
		"invalid server name":      {invocation{server: "..", method: "Remove"}, false},
		"too few arguments":        {onServer("CutWAL", "000000010000000000000002"), false},
		"too many arguments":       {onServer("Remove", 1), false},
		"argument of another type": {onServer("Freeze", "42"), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pod := fakeHost{received: make(chan invocation, 1)}
			agent := NewHost(compareMessages(t, name, serve(t, pod))).Control(c.server).(client)

			err := agent.run(t.Context(), c.method, c.args...)
			if called := len(pod.received) > 0; called != c.accepted || (err == nil) != c.accepted {
				t.Errorf("called = %t, error = %v, want accepted = %t", called, err, c.accepted)
			}
		})
	}
}

func TestStepArrivesDuringCallAndCancelReachesHost(t *testing.T) {
	t.Parallel()
	pod := fakeHost{answer: answer{steps: steps}, hangs: true, received: make(chan invocation, 1)}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	_, err := NewHost(serve(t, pod)).Control("shop").Upgrade(ctx, upgrade, func(_, _ string) { cancel() })
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("error = %v, want %v", err, context.Canceled)
	}
	<-pod.received
}

func TestTunnelExchangesRecordedMessages(t *testing.T) {
	t.Parallel()
	socket, postgres := net.Pipe()
	defer postgres.Close()
	dial := serve(t, fakeHost{socket: socket})
	if _, err := NewHost(dial).Control("stopped").(client).openTunnel(t.Context()); err == nil {
		t.Error("opened a tunnel to a stopped server, want an error")
	}

	var tap tappedConn
	tunnel, err := NewHost(func(ctx context.Context) (_ net.Conn, err error) {
		tap.Conn, err = dial(ctx)
		return &tap, err
	}).Control("shop").(client).openTunnel(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer tunnel.Close()
	request, _, _ := strings.Cut(tap.written.String(), " HTTP/")
	requireRecorded(t, "tunnel", fmt.Sprintf("%s\n----\n%q\n", request, tap.read.String()))

	fmt.Fprintln(tunnel, "query")
	if got, err := bufio.NewReader(postgres).ReadString('\n'); got != "query\n" {
		t.Fatalf("the server read %q, %v, want the query", got, err)
	}
	fmt.Fprint(postgres, "rows")
	postgres.Close()
	if got, err := io.ReadAll(tunnel); string(got) != "rows" {
		t.Errorf("the client read %q, %v, want the rows", got, err)
	}
}

type tappedConn struct {
	net.Conn
	read, written bytes.Buffer
}

func (c *tappedConn) Read(b []byte) (int, error) { return io.TeeReader(c.Conn, &c.read).Read(b) }

func (c *tappedConn) Write(b []byte) (int, error) { return io.MultiWriter(c.Conn, &c.written).Write(b) }

func callMethod(ctx context.Context, h host.Host, i invocation) answer {
	method := reflect.ValueOf(h).MethodByName(i.method)
	if i.server != "" {
		method = reflect.ValueOf(h.Control(i.server)).MethodByName(i.method)
	}

	var a answer
	args := []reflect.Value{reflect.ValueOf(ctx)}
	for _, arg := range i.args {
		args = append(args, reflect.ValueOf(arg))
	}
	if len(args) < method.Type().NumIn() {
		args = append(args, reflect.ValueOf(func(name, output string) { a.steps = append(a.steps, [2]string{name, output}) }))
	}

	results := method.Call(args)
	if len(results) == 2 {
		a.result = results[0].Interface()
	}
	a.err, _ = results[len(results)-1].Interface().(error)
	return a
}

// serve serves a host on the loopback interface. Package kubernetes tests the authentication.
func serve(t *testing.T, h host.Host) Dialer {
	t.Helper()
	certified := httptest.NewTLSServer(http.NotFoundHandler()) // only for its certificate
	certified.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	var serving sync.WaitGroup
	serving.Go(func() {
		if err := Serve(t.Context(), listener, certified.TLS, h); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(serving.Wait)

	dialer := tls.Dialer{Config: certified.Client().Transport.(*http.Transport).TLSClientConfig}
	return func(ctx context.Context) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", listener.Addr().String())
	}
}

// compareMessages puts a proxy in front of a server, which compares the messages with the recorded ones of that name.
func compareMessages(t *testing.T, name string, server Dialer) Dialer {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		args, _ := io.ReadAll(r.Body) // an incomplete body differs from the recorded one
		request, _ := http.NewRequestWithContext(t.Context(), r.Method, "http://"+r.Host+r.RequestURI, bytes.NewReader(args))
		response, err := NewHost(server).(client).transport.RoundTrip(request)
		if err != nil {
			t.Error(err)
			return
		}
		defer response.Body.Close()

		lines, _ := io.ReadAll(response.Body)
		requireRecorded(t, name, fmt.Sprintf("%s %s\n%s\n----\n%s\n%s", r.Method, r.RequestURI, args, response.Status, lines))
		w.Write(lines)
	}))
	t.Cleanup(proxy.Close)

	return func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", proxy.Listener.Addr().String())
	}
}

func requireRecorded(t *testing.T, name, got string) {
	t.Helper()
	recorded, err := os.ReadFile("testdata/messages.txt")
	if err != nil {
		t.Error(err)
	}
	_, want, _ := strings.Cut(string(recorded), "\n# "+name+"\n")
	want, _, _ = strings.Cut(want, "\n# ")
	if got != want {
		t.Errorf("messages:\n%s\nwant:\n%s", got, want)
	}
}
