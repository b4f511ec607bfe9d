package switchover

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"foreshadow/cluster/pace"
	"foreshadow/sql/sqlerr"
)

type cluster struct {
	Members []member `json:"members"`
	Pause   bool     `json:"pause"`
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

// TLSFiles are PEM files for connections to Patroni's REST API. Each may be empty.
type TLSFiles struct{ CA, Cert, Key string }

// client reads the files for each request, so that renewed certificates take effect.
func (f TLSFiles) client() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		pem, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, fmt.Errorf("read successor.patroni-ca-file: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate (PEM)", f.CA)
		}
	}
	if f.Cert != "" || f.Key != "" {
		cert, err := tls.LoadX509KeyPair(f.Cert, cmp.Or(f.Key, f.Cert))
		if err != nil {
			return nil, fmt.Errorf("read successor.patroni-cert-file and its key: %w", err)
		}
		config.Certificates = []tls.Certificate{cert}
	}
	return &http.Client{Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config,
		DisableKeepAlives: true}}, nil
}

// streaming checks that a replica receives WAL from the primary. The state "running" normally means that it does not.
// Patroni before 3.0.4 reports that state for every replica, so the primary is queried in that case.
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

func (s *Switcher) patroniRequest(ctx context.Context, method, path string, body any) (int, []byte, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return 0, nil, err
	}
	r, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(s.o.Patroni, "/")+path, bytes.NewReader(text))
	if err != nil {
		return 0, nil, err
	}
	client, err := s.o.PatroniTLS.client()
	if err != nil {
		return 0, nil, err
	}
	answer, err := client.Do(r)
	if err != nil {
		return 0, nil, fmt.Errorf("ask Patroni: %w", err)
	}
	defer answer.Body.Close()
	const longest = 1 << 20
	response, err := io.ReadAll(io.LimitReader(answer.Body, longest))
	return answer.StatusCode, response, err
}

func (s *Switcher) cluster(ctx context.Context) (c cluster, err error) {
	status, response, err := s.patroniRequest(ctx, http.MethodGet, "/cluster", nil)
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("ask Patroni for its cluster: status %d: %s", status, oneLine(string(response)))
	}
	if err == nil {
		err = json.Unmarshal(response, &c)
	}
	return c, err
}

// planPatroni plans a switchover to one of Patroni's replicas. Patroni cannot promote a server that is not a member.
func (s *Switcher) planPatroni(ctx context.Context, name string) (Plan, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	c, err := s.cluster(ctx)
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
		return Plan{}, sqlerr.New(sqlerr.ObjectNotInState, "Patroni's cluster has no leader")
	case to.Name == "":
		return Plan{}, sqlerr.New(sqlerr.UndefinedObject, "%q is not a member of Patroni's cluster", name).
			WithHint("Patroni runs this primary and switches to its own replicas: %s.", strings.Join(replicas, ", "))
	case to.Name == from.Name:
		return Plan{}, sqlerr.New(sqlerr.ObjectNotInState, "%q is the leader already", name)
	}
	return Plan{Name: name, Manager: patroniName, Timeline: from.Timeline, From: formatAddress(from.Host, from.Port), To: formatAddress(to.Host, to.Port),
		Clients: "Patroni redirects them", Limit: s.o.Limit.String(),
		Checked: []Item{s.streaming(ctx, to)},
		Notes:   []string{"capture continues without a gap only if its slots are permanent slots of Patroni"}}, nil
}

// executePatroni asks Patroni to switch over, and waits until the replica is the leader. It may be called again after a
// crash.
func (s *Switcher) executePatroni(ctx context.Context, p Plan) (string, error) {
	limit, err := time.ParseDuration(p.Limit)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it took longer than %s", limit))
	defer cancel()
	c, err := s.cluster(ctx)
	if err != nil {
		return "", err
	}
	if from := c.leader(); from.Name != p.Name && from.Name != "" { // no leader means that a switchover is in progress
		if formatAddress(from.Host, from.Port) != p.From || p.Timeline != 0 && from.Timeline != p.Timeline {
			return "", otherPrimary(p.Name)
		}
		if item := s.streaming(ctx, c.named(p.Name)); !item.OK {
			return "", sqlerr.New(sqlerr.ObjectNotInState, "replica %q is not ready: it is %s", p.Name,
				cmp.Or(item.Found, "no longer a member")).WithHint("Look at patronictl list.")
		}
		status, response, err := s.patroniRequest(ctx, http.MethodPost, "/switchover",
			map[string]string{"leader": from.Name, "candidate": p.Name})
		switch {
		case err != nil || status == http.StatusServiceUnavailable && bytes.Contains(response, []byte("status unknown")):
			s.o.Log.Warn("Patroni did not confirm the switchover; checking its cluster state", "answer", oneLine(string(response)),
				"error", err)
		case status != http.StatusOK:
			return "", sqlerr.New(sqlerr.ObjectNotInState, "Patroni did not switch: %s", oneLine(string(response)))
		}
	}
	for {
		now, err := s.cluster(ctx)
		if err == nil {
			c = now
		}
		m := c.leader()
		if err == nil && m.Name == p.Name && m.State == "running" {
			return fmt.Sprintf("Patroni made %s the primary", p.Name), nil
		}
		if pace.Sleep(ctx, 100*time.Millisecond) {
			continue
		}
		if m.Name == p.Name || m.State != "running" {
			return "", fmt.Errorf("%w: Patroni is still switching over: %w", ErrUndecided, context.Cause(ctx))
		}
		return "", sqlerr.New(sqlerr.ObjectNotInState, "Patroni did not make %s its leader: %v", p.Name, context.Cause(ctx)).
			WithHint("Look at patronictl list.")
	}
}
