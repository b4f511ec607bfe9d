package switchover

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/sql/parameter"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// Plan is the switchover plan that approvers review.
type Plan struct {
	Name     string   `json:"switch_over_to"`
	Manager  string   `json:"manager,omitempty"` // the cluster manager that performs it, if any
	SystemID string   `json:"system_id,omitempty"`
	Timeline int32    `json:"timeline,omitempty"`
	From     string   `json:"from"` // the primary's current address
	To       string   `json:"to"`   // its address afterward
	Clients  string   `json:"clients"`
	Limit    string   `json:"limit,omitempty"`
	Checked  []Item   `json:"checked,omitempty"`
	Notes    []string `json:"notes"`

	TakeAddress bool `json:"take_address"` // the two servers swap addresses
}

// ParsePlan parses an approved plan.
func ParsePlan(text string) (p Plan, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err = d.Decode(&p); err != nil {
		return p, fmt.Errorf("read the plan of a switch: %w", err)
	}
	return p, nil
}

type request struct {
	take  bool
	limit time.Duration
}

var parameters = parameter.List[request]{
	{Name: "address", Read: func(r *request, value string) error {
		if value != "take" && value != "keep" {
			return parameter.Invalid("address", value, "Give take, and the successor gets the primary's address, or keep.")
		}
		r.take = value == "take"
		return nil
	}},
	{Name: "limit", Read: func(r *request, value string) (err error) {
		limit, err := units.ParseInterval(value)
		r.limit = limit.Add(time.Time{}).Sub(time.Time{})
		if err != nil || r.limit < 10*time.Second || r.limit > time.Hour {
			return parameter.Invalid("limit", value, "Give a time from 10 seconds to 1 hour.")
		}
		return nil
	}},
}

//go:embed check.sql
var checkSQL string

//go:embed notes.sql
var notesSQL string

// Plan returns the plan for SWITCH OVER TO name, or an error if it cannot be carried out. A successor that is not yet
// ready is not an error, because readiness is checked again before the switchover begins.
func (s *Switcher) Plan(ctx context.Context, name string, params map[string]string) (Plan, error) {
	r := request{take: s.o.Clients == "", limit: s.o.Limit}
	if err := parameters.Read(&r, "switch", params); err != nil {
		return Plan{}, err
	}
	if s.o.Patroni != "" {
		return s.planPatroni(ctx, name)
	}
	standby, err := s.o.Standby(name)
	if err != nil {
		return Plan{}, err
	}
	conn, err := connect(ctx, s.o.DSN)
	if err != nil {
		return Plan{}, fmt.Errorf("connect to the primary: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	old, err := findPrimary(ctx, conn)
	if err != nil {
		return Plan{}, err
	}
	if err := refuseManaged(ctx, conn, old.Dir); err != nil {
		return Plan{}, err
	}
	if err := s.refuseUnit(&old, os.Geteuid()); err != nil {
		return Plan{}, err
	}
	if r.take && old.Fixed { // after a reboot, both servers would compete for the address
		return Plan{}, sqlerr.New(sqlerr.ObjectNotInState, "the primary's address is on its command line, so a successor cannot take it").
			WithHint("Write port, listen_addresses and unix_socket_directories into postgresql.conf and restart it, " +
				"or use WITH (address = keep).")
	}
	p := Plan{Name: name, TakeAddress: r.take, Limit: r.limit.String()}
	if err := p.identify(ctx, &old, standby); err != nil {
		return p, err
	}
	p.From = formatAddress(old.address())
	if p.To = formatAddress(standby.Address()); r.take {
		p.To = p.From
	}
	p.Clients = s.describeClientRouting(r.take)
	if p.Checked, err = s.check(ctx, conn, name, standby.Slot()); err != nil {
		return p, err
	}
	p.Notes, err = catalog.Values[string](ctx, conn, notesSQL, s.slotNames(), standby.Slot(), r.take)
	if err == nil {
		err = s.noteUnlogged(ctx, conn, &p)
	}
	if unit := unitOf(standby.Control().PID()); unit != "" {
		p.Notes = append(p.Notes, unitNotes(unit, killMode(ctx, unit))...)
	}
	if !r.take && !s.dsnIncludes(standby) {
		p.Notes = append(p.Notes, fmt.Sprintf("source.dsn does not name %s: capture resumes only when its address points to that server",
			p.To))
	}
	if err == nil {
		err = s.noteDifferences(ctx, conn, &old, standby, &p)
	}
	return p, err
}

// identify verifies from the control files that the standby belongs to this primary.
func (p *Plan) identify(ctx context.Context, old *primary, standby Standby) error {
	control, err := old.control()
	if err != nil {
		return err
	}
	a, oldErr := control.ControlFile(ctx)
	b, newErr := standby.Control().ControlFile(ctx)
	if err := cmp.Or(oldErr, newErr); err != nil {
		return err
	}
	if a.SystemID != b.SystemID || control.Dir() == standby.Control().Dir() {
		return sqlerr.New(sqlerr.ObjectNotInState, "successor %q is not a standby of this primary", p.Name)
	}
	p.SystemID, p.Timeline = a.SystemID, old.Timeline
	return nil
}

func (s *Switcher) describeClientRouting(take bool) string {
	var ways []string
	if s.o.Pooler != "" {
		ways = append(ways, "PgBouncer queues them")
	}
	switch {
	case take:
		ways = append(ways, "the new primary gets the address of the old one")
	case s.o.Clients != "":
		ways = append(ways, "the command in successor.clients redirects them")
	default:
		ways = append(ways, "their connection strings must name both servers, with target_session_attrs=read-write")
	}
	return strings.Join(ways, "; ")
}

func (s *Switcher) check(ctx context.Context, conn *pgx.Conn, name, slot string) ([]Item, error) {
	own, err := catalog.Rows[Item](ctx, conn, checkSQL, s.slotNames(), slot)
	if err != nil {
		return nil, fmt.Errorf("check the primary: %w", err)
	}
	return append(s.o.Ready(name), own...), nil
}

func (s *Switcher) slotNames() []string {
	names := []string{}
	for _, slot := range s.o.Slots() {
		names = append(names, slot.Name)
	}
	return names
}

func (s *Switcher) dsnIncludes(standby Standby) bool {
	cfg, err := conninfo.Parse(s.o.DSN)
	if err != nil {
		return false
	}
	host, port := standby.Address()
	return cfg.Host == host && int(cfg.Port) == port ||
		slices.ContainsFunc(cfg.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host == host && int(f.Port) == port })
}

func formatAddress(host string, port int) string {
	if strings.HasPrefix(host, "/") {
		return fmt.Sprintf("%s, port %d", host, port)
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
