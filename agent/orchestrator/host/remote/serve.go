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
	routes.HandleFunc("POST /{route}", func(w http.ResponseWriter, r *http.Request) {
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

// invoke calls the requested route and encodes its result, if it has one.
func invoke(h host.Host, r *http.Request, step host.StepFunc) (json.RawMessage, error) {
	routes := hostRoutes(h)
	if r.URL.Query().Get("server") != "" {
		control, err := findControl(h, r)
		if err != nil {
			return nil, err
		}
		routes = serverRoutes(control, step)
	}
	name := r.PathValue("route")
	requested, ok := routes[name]
	if !ok {
		return nil, sqlerr.New(sqlerr.FeatureNotSupported, "the instance's host does not support %q", name).
			WithHint("Create the instance again, so that it has the agent's version.")
	}

	body, err := io.ReadAll(r.Body) // net/http notices a lost client only after the end of the body
	if err != nil {
		return nil, err
	}
	args := requested.args // decoding fills the pointers, and gives the slice the length of the array
	if json.Unmarshal(body, &args) != nil || len(args) != len(requested.args) {
		return nil, fmt.Errorf("invalid arguments for %q", name)
	}

	result, err := requested.call(r.Context())
	if err != nil || result == nil {
		return nil, err
	}
	return json.Marshal(result)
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
