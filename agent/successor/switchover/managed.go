package switchover

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"foreshadow/agent/postgres/catalog"
	"foreshadow/cluster/durable"
	"foreshadow/cluster/pace"
	"foreshadow/cluster/state"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

// manager is a cluster manager that performs the switchover.
type manager interface {
	names() (manager, command string) // command shows its view of the cluster
	members(ctx context.Context) (cluster, error)
	// switchOver returns an *sqlerr.Error to refuse, or ErrUndecided to be asked again. Other errors mean an unknown outcome.
	switchOver(ctx context.Context, c cluster, to string) error
}

// manager returns the configured manager, or nil.
func (s *Switcher) manager() manager {
	switch {
	case s.o.Patroni != "":
		return patroniAPI{s.o.Patroni, s.o.PatroniTLS}
	case s.o.CloudNativePG != "":
		return cloudNativePG{s.o.CloudNativePG, s.o.Kubeconfig}
	}
	return nil
}

type cluster struct {
	Members []member `json:"members"`
	version string   // of the object that it was read from
}

type member struct {
	Name, Role, State, Host string
	Port                    int
	Timeline                int32
	Lag                     any // bytes, "unknown" or nil
	ReplayLag               any `json:"replay_lag"`
	Tags                    map[string]any
}

// find returns the first member that matches, or the zero value.
func (c *cluster) find(match func(member) bool) member {
	if i := slices.IndexFunc(c.Members, match); i >= 0 {
		return c.Members[i]
	}
	return member{}
}

func (c *cluster) leader() member { return c.find(func(m member) bool { return m.Role == "leader" }) }

func (c *cluster) named(name string) member {
	return c.find(func(m member) bool { return m.Name == name })
}

// streaming checks that a replica receives WAL from the primary. The state "running" normally means that it does not.
// Patroni before 3.0.4 reports that state for every replica, and CloudNativePG reports nothing more, so the primary is
// queried in that case.
func (s *Switcher) streaming(ctx context.Context, m member) Item {
	item := Item{Name: "replica", OK: m.State == "streaming", Found: m.State, Needed: "streaming"}
	if m.State != "running" {
		return item
	}
	conn, err := connect(ctx, s.o.DSN)
	if err == nil {
		defer conn.Close(ctx)
		err = conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_stat_replication WHERE application_name = $1 AND "+
			"state = 'streaming')", m.Name).Scan(&item.OK)
	}
	switch {
	case err != nil:
		item.Found = "running, and the primary cannot be asked whether it streams: " + oneLine(err.Error())
	case item.OK:
		item.Found = "streaming"
	default:
		item.Found = "running, but not streaming from the primary"
	}
	return item
}

// maxManagedLag is the most WAL that a candidate may have left to replay, because the replay is downtime.
const maxManagedLag = 16 << 20

// checkCandidate returns the checklist of a replica that is to be promoted.
func (s *Switcher) checkCandidate(ctx context.Context, c cluster, m member) []Item {
	items := []Item{s.streaming(ctx, m), s.checkLag(ctx, m)}

	excluded, tagged := m.Tags["nofailover"]
	priority, ranked := m.Tags["failover_priority"].(float64)
	if tagged && excluded != false || !tagged && ranked && priority <= 0 {
		items = append(items, Item{Name: "tags", Found: "nofailover, or a failover_priority of 0", Needed: "neither tag"})
	}

	synchronous := c.find(func(m member) bool { return m.Role == "sync_standby" })
	if synchronous.Name != "" && m.Role != synchronous.Role {
		items = append(items, Item{Name: "role", Found: "asynchronous",
			Needed: "a synchronous standby, such as " + synchronous.Name})
	}
	return items
}

// checkLag asks the primary for a replica's lag unless the manager reports it.
func (s *Switcher) checkLag(ctx context.Context, m member) Item {
	item := Item{Name: "lag", Needed: "at most " + units.Size(maxManagedLag)}
	lag, known := m.Lag.(float64)
	if replay, reported := m.ReplayLag.(float64); reported {
		lag, known = max(lag, replay), true
	}

	if !known {
		conn, err := connect(ctx, s.o.DSN)
		if err == nil {
			defer conn.Close(ctx)
			err = conn.QueryRow(ctx, "SELECT (pg_current_wal_lsn() - replay_lsn)::float8 FROM pg_stat_replication "+
				"WHERE application_name = $1 ORDER BY replay_lsn", m.Name).Scan(&lag)
		}
		if err != nil {
			item.Found = "unknown: " + oneLine(err.Error())
			return item
		}
	}
	item.OK, item.Found = lag <= maxManagedLag, units.Size(lag)
	return item
}

// planManaged plans a switchover to one of the manager's replicas. It cannot promote a server that is not a member.
func (s *Switcher) planManaged(ctx context.Context, name string, limit time.Duration) (Plan, error) {
	manager, _ := s.manager().names()
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	c, err := s.manager().members(ctx)
	if err != nil {
		return Plan{}, err
	}

	var replicas []string
	for _, m := range c.Members {
		if m.Role != "leader" {
			replicas = append(replicas, m.Name)
		}
	}

	from, to := c.leader(), c.named(name)
	switch {
	case from.Name == "":
		return Plan{}, sqlerr.New(sqlerr.ObjectNotInState, "%s's cluster has no leader", manager)
	case to.Name == "":
		return Plan{}, sqlerr.New(sqlerr.UndefinedObject, "%q is not a member of %s's cluster", name, manager).
			WithHint("%s runs this primary and switches to its own replicas: %s.", manager, strings.Join(replicas, ", "))
	case to.Name == from.Name:
		return Plan{}, sqlerr.New(sqlerr.ObjectNotInState, "%q is the leader already", name)
	}

	p := Plan{Name: name, Manager: manager, Timeline: from.Timeline, From: formatAddress(from.Host, from.Port),
		To: formatAddress(to.Host, to.Port), Clients: manager + " redirects them", Limit: limit.String(),
		Checked: s.checkCandidate(ctx, c, to),
		Notes: []string{"capture continues without a gap only if " + manager + " keeps its slots on the replicas",
			"the limit does not bound the downtime: " + manager + " continues the switchover after it"}}
	return p, refuseUnready(name, p.Checked)
}

// executeManaged asks the manager to switch over, at most once per request, and waits until the replica is the leader.
// A marker file records that the manager may be at work. From then on, only a new leader can decide the request.
func (s *Switcher) executeManaged(ctx context.Context, request uint64, p Plan) (string, error) {
	limit, err := time.ParseDuration(p.Limit)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	marker := filepath.Join(s.o.Dir, fmt.Sprintf("requested-%d-%d", request, p.Timeline))
	if _, err := os.Stat(marker); !errors.Is(err, os.ErrNotExist) {
		return s.managedOutcome(ctx, p)
	}
	if err := s.askManager(ctx, p, marker); err != nil {
		return "", err
	}

	for {
		receipt, err := s.managedOutcome(ctx, p)
		if !errors.Is(err, ErrUndecided) || !pace.Sleep(ctx, 100*time.Millisecond) {
			return receipt, err
		}
	}
}

// askManager returns an error only if the switchover has certainly not begun.
func (s *Switcher) askManager(ctx context.Context, p Plan, marker string) error {
	if s.manager() == nil {
		return sqlerr.New(sqlerr.ObjectNotInState, "the agent is no longer configured to use %s", p.Manager)
	}
	c, err := s.manager().members(ctx)
	if err != nil {
		return err
	}
	switch leader := c.leader(); {
	case leader.Name == p.Name || leader.Name == "": // no leader means that a switchover is in progress
		return durable.WriteIndentedJSON(marker, p)
	case !p.startsFrom(leader):
		return otherPrimary(p.Name)
	}
	for _, item := range s.checkCandidate(ctx, c, c.named(p.Name)) {
		if !item.OK {
			_, command := s.manager().names()
			return sqlerr.New(sqlerr.ObjectNotInState, "replica %q is not ready: %s: %s", p.Name, item.Name,
				cmp.Or(item.Found, "no longer a member")).WithHint("Look at %s.", command)
		}
	}

	if err := durable.WriteIndentedJSON(marker, p); err != nil {
		return err
	}
	err = s.manager().switchOver(ctx, c, p.Name)
	if errors.As(err, new(*sqlerr.Error)) || errors.Is(err, ErrUndecided) {
		return errors.Join(err, os.Remove(marker))
	}
	if err != nil {
		s.o.Log.Warn("the cluster manager did not confirm the switchover; checking its cluster state", "error", err)
	}
	return nil
}

// startsFrom reports whether a member is the primary for which the plan was approved. A timeline of 0 is unknown.
func (p *Plan) startsFrom(m member) bool {
	return formatAddress(m.Host, m.Port) == p.From && (p.Timeline == 0 || m.Timeline == 0 || m.Timeline == p.Timeline)
}

// managedOutcome reads the result of a switchover. An unchanged leader proves nothing, because it keeps running during
// the checkpoint before its shutdown.
func (s *Switcher) managedOutcome(ctx context.Context, p Plan) (string, error) {
	if s.manager() == nil {
		return "", fmt.Errorf("%w: the agent is no longer configured to use %s", ErrUndecided, p.Manager)
	}

	// A longer attempt would renew the request's lease, and RESOLVE REQUEST needs that to expire.
	ctx, cancel := context.WithTimeout(ctx, state.LeaseTTL.Duration()/10)
	defer cancel()
	c, err := s.manager().members(ctx)
	switch leader := c.leader(); {
	case err != nil:
		return "", fmt.Errorf("%w: %w", ErrUndecided, err)
	case leader.State != "running" || leader.Name != p.Name && p.startsFrom(leader):
		return "", fmt.Errorf("%w: %s has not promoted %s yet", ErrUndecided, p.Manager, p.Name)
	case leader.Name != p.Name:
		return "", sqlerr.New(sqlerr.ObjectNotInState, "%s promoted %s instead of %s", p.Manager, leader.Name, p.Name)
	}
	return fmt.Sprintf("%s made %s the primary", p.Manager, p.Name), nil
}

//go:embed managers.sql
var managersSQL string

// refuseManaged returns an error if a cluster manager that is not configured runs the primary in dir.
func refuseManaged(ctx context.Context, conn *pgx.Conn, dir string) error {
	managers, err := catalog.Rows[struct{ Name, Trace, File, Hint string }](ctx, conn, managersSQL)
	for _, m := range managers {
		file := filepath.Join(dir, m.File)
		if _, err := os.Stat(file); err == nil && m.File != "" {
			m.Trace = cmp.Or(m.Trace, "file "+file)
		}
		if m.Trace != "" {
			return sqlerr.New(sqlerr.FeatureNotSupported, "%s decides which server is the primary", m.Name).
				WithDetail("The agent found %s.", m.Trace).WithHint("%s", m.Hint)
		}
	}
	return err
}
