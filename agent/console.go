package agent

import (
	"context"

	"foreshadow/agent/console"
	"foreshadow/pgwire"
	"foreshadow/sql/session"
)

// consoleAuth gives console users the same authentication and sessions as wire protocol clients.
type consoleAuth struct {
	*pgwire.Server
	auth Authenticator
}

// Connect opens a session for an authenticated login.
func (b consoleAuth) Connect(ctx context.Context, s session.Startup) (session.Session, error) {
	return b.auth.Connect(ctx, s)
}

// openConsole opens the console. If its address is in use, the agent runs without it.
func (a *Agent) openConsole(d Authenticator) error {
	addr := a.settings.Server.ConsoleListen
	if addr == "" {
		return nil
	}
	tls, err := TLSConfig(a.settings.Server)
	if err != nil {
		return err
	}
	c, err := console.New(console.Options{Addr: addr, TLS: tls, Door: consoleAuth{a.wire, d}, Databases: a.databases.Names,
		Log: a.log})
	if err != nil {
		a.log.Error("could not start the console", "setting", "server.console-listen", "error", err)
		return nil
	}
	a.console = c
	a.closers = append(a.closers, c.Close)
	return nil
}

// Console returns the console's URL for a browser on this host, or "" if there is no console.
func (a *Agent) Console() string {
	if a.console == nil {
		return ""
	}
	return a.console.URL()
}
