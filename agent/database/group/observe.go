package group

import (
	"cmp"
	"context"
	_ "embed"
	"math"
	"slices"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict/findings"
	"foreshadow/cluster/pace"
)

// Roles of the server beside an agent.
const (
	Primary     = "primary"
	Standby     = "standby"
	Unreachable = "unreachable"
)

// Roles lists the roles.
var Roles = []string{Primary, Standby, Unreachable}

// Server describes the server beside an agent. The load and the index usage are reported only for a standby.
type Server struct {
	Role, System string
	Started      time.Time        `json:",omitzero"`
	Connections  int              `json:",omitempty"`
	Transactions float64          `json:",omitempty"` // per second, rounded down to one digit; 0 below ten
	Indexes      map[string]Usage `json:",omitempty"` // by database
}

// Usage lists the indexes of a database that were scanned since a time.
type Usage struct {
	Since time.Time
	Used  []uint32 `json:",omitempty"`
}

//go:embed observe.sql
var observeSQL string

// Read reads a server's role and load, the index usage of the database in dsn, and the server's transaction counter.
func Read(ctx context.Context, dsn string) (s Server, u Usage, transactions float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	db, err := findings.Connect(ctx, dsn)
	if err != nil {
		return s, u, 0, err
	}
	defer db.Close()
	err = db.QueryRow(ctx, observeSQL).Scan(&s, &u, &transactions)
	return s, u, transactions, err
}

// Observe reads the server in dsn until ctx ends. On average, it opens one connection per interval.
func (m *Member) Observe(ctx context.Context, dsn string, interval time.Duration) error {
	var before float64
	var at time.Time
	for {
		last := m.Report().Server
		s, _, count, err := Read(ctx, dsn)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			s = Server{Role: Unreachable, System: last.System}
			if last.Role != Unreachable {
				m.o.Log.Warn("could not read the server beside this agent; retrying", "error", err)
			}
		case s.Role == Standby:
			if rate := (count - before) / time.Since(at).Seconds(); last.Role == Standby && rate >= 10 {
				s.Transactions = rate - math.Mod(rate, math.Pow10(int(math.Log10(rate))))
			}
			before, at, s.Indexes = count, time.Now(), map[string]Usage{}
			for _, name := range m.o.Databases() { // a database that cannot be read is unknown to the findings
				if one, u, _, err := Read(ctx, conninfo.With(dsn, "dbname", name)); err == nil && one.Started.Equal(s.Started) {
					s.Indexes[name] = u
				}
			}
		}

		m.mu.Lock()
		m.report.Server = s
		m.mu.Unlock()
		if !pace.Sleep(ctx, interval*time.Duration(max(1, len(s.Indexes)))) {
			return nil
		}
	}
}

// Others returns the other agents of the group that are reporting. m may be nil.
func (m *Member) Others() (agents []string) {
	if m == nil || m.o.Settings.Source.Group == "" {
		return nil
	}
	for _, p := range m.o.Peers() {
		if p.Reporting && p.Claim.Group == m.o.Settings.Source.Group {
			agents = append(agents, p.ID)
		}
	}
	slices.Sort(agents)
	return agents
}

// Standbys returns what the agents know about the standbys of a primary, for the findings of one database. An agent of
// the group that does not report, or cannot read its server, counts as an unknown standby. m may be nil.
func (m *Member) Standbys(system, database string) (all []findings.Standby) {
	if m == nil {
		return nil
	}
	own := m.Report()
	var seen []time.Time // several agents may observe the same server
	for _, p := range append(m.o.Peers(), Peer{ID: m.id, Report: own, Known: true, Reporting: true}) {
		s, local := p.Server, p.ID == m.id && m.o.Settings.Source.Local != ""
		switch {
		case !p.Known && own.Claim.Group != "": // after a restart, the group of an agent is unknown until it reports
			all = append(all, findings.Standby{Agent: p.ID})
		case p.Claim.Group != own.Claim.Group, cmp.Or(s.System, system) != system:
		case s.Role == Primary && p.Reporting:
		case own.Claim.Group == "" && s.Role != Standby && !local: // nothing suggests that it is beside a standby
		case s.Role != Standby || !p.Reporting:
			all = append(all, findings.Standby{Agent: p.ID})
		case !slices.ContainsFunc(seen, s.Started.Equal):
			seen = append(seen, s.Started)
			all = append(all, findings.Standby{Agent: p.ID, Started: s.Started, Since: s.Indexes[database].Since,
				Used: s.Indexes[database].Used, Connections: s.Connections, Transactions: s.Transactions})
		}
	}
	return all
}
