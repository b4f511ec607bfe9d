package switchover

import (
	"context"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/sqlerr"
)

// Description is what the primary's agent needs to know about a successor.
type Description struct {
	Host           string
	Port           int
	Slot, SystemID string
	Ready          []Item
	Slots          []Slot // the capture slots of its agent
	Notes          []string

	Listen   string            // this and the following fields are empty if the server does not answer
	Settings map[string]string // see compared.sql
	Logins   []string          // the lines of pg_hba.conf
}

// Describe describes a successor on this host.
func (s *Switcher) Describe(ctx context.Context, name string) (d Description, err error) {
	standby, err := s.o.Standby(name)
	if err != nil {
		return d, err
	}

	f, err := standby.Control().ControlFile(ctx)
	if err != nil {
		return d, err
	}
	d = Description{Slot: standby.Slot(), Ready: s.o.Ready(name), Slots: s.o.Slots()}
	d.Host, d.Port = standby.Address()
	if f.Standby() {
		d.SystemID = f.SystemID
	}
	if unit := unitOf(standby.Control().PID()); unit != "" {
		d.Notes = unitNotes(unit, killMode(ctx, unit))
	}

	conn, err := connect(ctx, standby.DSN(s.database()))
	if err != nil { // the checklist reports that
		return d, nil
	}
	defer conn.Close(context.WithoutCancel(ctx))

	if err := conn.QueryRow(ctx, "SHOW listen_addresses").Scan(&d.Listen); err != nil {
		return d, err
	}
	if d.Settings, err = catalog.Map[string, string](ctx, conn, comparedSQL); err != nil {
		return d, err
	}
	d.Logins, err = hbaLines(ctx, conn, standby.Control())
	return d, err
}

// describe describes a plan's successor, with its address as seen from this host.
func (s *Switcher) describe(ctx context.Context, p *Plan) (d Description, err error) {
	if p.Agent == "" {
		return s.Describe(ctx, p.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := s.cluster.Call(ctx, p.Agent, CallDescribe, p.Name, &d); err != nil {
		return d, err
	}
	if !remote(d.Host) || strings.HasPrefix(d.Host, "/") { // a former primary, as its own agent reaches it
		d.Host = s.cluster.Host(p.Agent)
	}
	item := Item{Name: "connection", OK: true, Found: "accepted", Needed: "that " + formatAddress(d.Host, d.Port) +
		" accepts replication connections from this host, so that the old primary can follow; see pg_hba.conf"}
	if err := replicates(ctx, s.dsnAt(d.Host, d.Port)); err != nil {
		item.OK, item.Found = false, oneLine(err.Error())
	}
	d.Ready = append(d.Ready, item)
	return d, nil
}

func replicates(ctx context.Context, dsn string) error {
	cfg, err := conninfo.Parse(dsn)
	if err != nil {
		return err
	}
	cfg.RuntimeParams = map[string]string{"replication": "true"}
	conn, err := pgconn.ConnectConfig(ctx, &cfg.Config)
	if err != nil {
		return err
	}
	return conn.Close(ctx)
}

// dsnAt returns the agent's connection string for one server.
func (s *Switcher) dsnAt(host string, port int) string {
	return conninfo.With(s.o.DSN, "host", host, "port", strconv.Itoa(port), "target_session_attrs", "any")
}

// refuseUnready returns an error for the first item that fails.
func refuseUnready(name string, items []Item) error {
	for _, i := range items {
		if !i.OK {
			return sqlerr.New(sqlerr.ObjectNotInState, "successor %q is not ready: %s: %s", name, i.Name, i.Found).
				WithDetail("Needed: %s.", i.Needed).WithHint("foreshadow.successors shows when it is ready.")
		}
	}
	return nil
}
