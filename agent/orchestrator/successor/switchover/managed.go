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
	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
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
		Checked: []Item{s.streaming(ctx, to)},
		Notes:   []string{"capture continues without a gap only if " + manager + " keeps its slots on the replicas"}}
	return p, refuseUnready(name, p.Checked)
}

// executeManaged asks the manager to switch over, and waits until the replica is the leader. It may be called again
// after a crash.
func (s *Switcher) executeManaged(ctx context.Context, p Plan) (string, error) {
	if s.manager() == nil {
		return "", sqlerr.New(sqlerr.ObjectNotInState, "the agent is no longer configured to use %s", p.Manager)
	}
	manager, command := s.manager().names()
	limit, err := time.ParseDuration(p.Limit)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	c, err := s.manager().members(ctx)
	if err != nil {
		return "", err
	}
	if from := c.leader(); from.Name != p.Name && from.Name != "" { // no leader means that a switchover is in progress
		if formatAddress(from.Host, from.Port) != p.From || p.Timeline != 0 && from.Timeline != p.Timeline {
			return "", otherPrimary(p.Name)
		}
		if item := s.streaming(ctx, c.named(p.Name)); !item.OK {
			return "", sqlerr.New(sqlerr.ObjectNotInState, "replica %q is not ready: it is %s", p.Name,
				cmp.Or(item.Found, "no longer a member")).WithHint("Look at %s.", command)
		}
		if err := s.manager().switchOver(ctx, c, p.Name); errors.As(err, new(*sqlerr.Error)) || errors.Is(err, ErrUndecided) {
			return "", err
		} else if err != nil {
			s.o.Log.Warn("the cluster manager did not confirm the switchover; checking its cluster state", "error", err)
		}
	}
	for {
		now, err := s.manager().members(ctx)
		if err == nil {
			c = now
		}
		m := c.leader()
		if err == nil && m.Name == p.Name && m.State == "running" {
			return fmt.Sprintf("%s made %s the primary", manager, p.Name), nil
		}
		if pace.Sleep(ctx, 100*time.Millisecond) {
			continue
		}
		if m.Name == p.Name || m.State != "running" {
			return "", fmt.Errorf("%w: %s is still switching over: %w", ErrUndecided, manager, context.Cause(ctx))
		}
		return "", sqlerr.New(sqlerr.ObjectNotInState, "%s did not make %s its leader: %v", manager, p.Name, context.Cause(ctx)).
			WithHint("Look at %s.", command)
	}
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
