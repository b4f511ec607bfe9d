package remote

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/orchestrator/host"
	"foreshadow/agent/orchestrator/host/inside"
	"foreshadow/sql/sqlerr"
)

const tunnelOpened = "HTTP/1.1 101 Switching Protocols\r\n\r\n"

// Serve answers the calls of clients until ctx ends. A client has full control of h, so identity must require and verify
// client certificates.
func Serve(ctx context.Context, listener net.Listener, identity *tls.Config, h host.Host) error {
	routes := http.NewServeMux()
	routes.HandleFunc("GET /socket", func(w http.ResponseWriter, r *http.Request) { serveTunnel(h, w, r) })
	routes.HandleFunc("POST /{method}", func(w http.ResponseWriter, r *http.Request) {
		result, err := invoke(h, r, func(name, output string) {
			_ = json.NewEncoder(w).Encode(reply{Step: &[2]string{name, output}}) // a lost client cancels the call
			_ = http.NewResponseController(w).Flush()
		})
		_ = json.NewEncoder(w).Encode(reply{Result: result, Error: sqlerr.From(err)})
	})

	server := &http.Server{Handler: routes, ReadHeaderTimeout: time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ErrorLog:    slog.NewLogLogger(slog.DiscardHandler, slog.LevelDebug)} // every TCP probe is a failed handshake
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(tls.NewListener(listener, identity)); ctx.Err() == nil {
		return err
	}
	return nil
}

func findControl(h host.Host, r *http.Request) (host.Control, error) {
	name := r.URL.Query().Get("server")
	if name == "" || name[0] == '.' || strings.Contains(name, "/") {
		return nil, fmt.Errorf("invalid server name %q", name)
	}
	return h.Control(name), nil
}

// findMethod returns the requested method of the interfaces host.Host and host.Control. Only those that take a context
// can be called.
func findMethod(h host.Host, r *http.Request) (reflect.Value, error) {
	name := r.PathValue("method")
	method := reflect.ValueOf(&h).Elem().MethodByName(name)
	if r.URL.Query().Get("server") != "" {
		control, err := findControl(h, r)
		if err != nil {
			return method, err
		}
		method = reflect.ValueOf(&control).Elem().MethodByName(name)
	}

	if !method.IsValid() || method.Type().NumIn() == 0 || method.Type().In(0) != reflect.TypeFor[context.Context]() {
		return method, sqlerr.New(sqlerr.FeatureNotSupported, "the instance's host does not support %q", name).
			WithHint("Create the instance again, so that it has the agent's version.")
	}
	return method, nil
}

// invoke calls the requested method and encodes its result, if it has one.
func invoke(h host.Host, r *http.Request, step host.StepFunc) (json.RawMessage, error) {
	method, err := findMethod(h, r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(r.Body) // net/http notices a lost client only after the end of the body
	if err != nil {
		return nil, err
	}

	args := []reflect.Value{reflect.ValueOf(r.Context())}
	var targets []any
	for i := 1; i < method.Type().NumIn(); i++ {
		arg := reflect.New(method.Type().In(i))
		if callback, ok := arg.Interface().(*host.StepFunc); ok {
			*callback = step
		} else {
			targets = append(targets, arg.Interface())
		}
		args = append(args, arg.Elem())
	}
	wanted := len(targets)
	if json.Unmarshal(body, &targets) != nil || len(targets) != wanted {
		return nil, fmt.Errorf("invalid arguments for %q", r.PathValue("method"))
	}

	results := method.Call(args)
	if err, _ := results[len(results)-1].Interface().(error); err != nil || len(results) == 1 {
		return nil, err
	}
	return json.Marshal(results[0].Interface())
}

func dialServer(h host.Host, r *http.Request) (net.Conn, error) {
	control, err := findControl(h, r)
	if err != nil {
		return nil, err
	}
	config, err := control.ConnConfig(inside.Owner, "postgres")
	if err != nil {
		return nil, err
	}
	network, address := pgconn.NetworkAddress(config.Host, config.Port)
	return config.DialFunc(r.Context(), network, address)
}

// serveTunnel relays a connection to a server's socket until either side ends it.
func serveTunnel(h host.Host, w http.ResponseWriter, r *http.Request) {
	server, err := dialServer(h, r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer server.Close()
	agent, _, err := http.NewResponseController(w).Hijack() // the client sends nothing before tunnelOpened
	if err != nil {
		return
	}

	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.Copy(agent, io.MultiReader(strings.NewReader(tunnelOpened), server))
		_ = agent.Close()
	})
	_, _ = io.Copy(server, agent)
	_ = server.SetReadDeadline(time.Now().Add(time.Second)) // a FATAL message may still be unread
	if socket, ok := server.(*net.UnixConn); ok {
		_ = socket.CloseWrite()
	}
	sending.Wait()
}
