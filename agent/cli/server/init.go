package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"foreshadow/agent/cli/help"
	"foreshadow/agent/cli/terminal"
	"foreshadow/cluster/raftnode"
)

type initCommand struct {
	Cluster string   `help:"Cluster name, included in every certificate." default:"foreshadow" placeholder:"NAME"`
	Out     string   `help:"Output directory, created if missing." required:"" placeholder:"DIR"`
	CA      string   `name:"ca" help:"Directory with the CA's ca.crt and ca.key, if not the output directory." placeholder:"DIR"`
	Renew   bool     `help:"Replace the agents' existing certificates."`
	Agents  []string `arg:"" name:"id=host" help:"Each agent's ID, and the host or host:port at which the other agents reach it."`
}

func (initCommand) Help() string { return help.Text("init") }

// agentPort is the default port of cluster.listen.
const agentPort = "6545"

var hostWord = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]*[A-Za-z0-9_])?$`)

// member is an agent named on the command line.
type member struct{ id, host, port string }

func (m member) addr() string { return net.JoinHostPort(m.host, m.port) }

// Run writes the missing files and prints each agent's settings.
func (c initCommand) Run(t terminal.Streams) error {
	if !raftnode.ValidName(c.Cluster) {
		return fmt.Errorf("cluster name %q may contain only letters, digits, dots, dashes and underscores", c.Cluster)
	}
	members, err := parseMembers(c.Agents)
	if err != nil {
		return err
	}

	dir, err := filepath.Abs(c.Out)
	if err != nil {
		return fmt.Errorf("find %s: %w", c.Out, err)
	}
	due := members
	if !c.Renew {
		if due, err = withoutDir(dir, members); err != nil {
			return err
		}
	}

	now := time.Now()
	ca, err := c.authority(dir, now)
	if err != nil {
		return err
	}
	for _, m := range due {
		if err := issue(ca, dir, m, now); err != nil {
			return err
		}
		fmt.Fprintf(t.Err, "wrote %s\n", filepath.Join(dir, m.id))
	}

	for i, m := range members {
		if i > 0 {
			fmt.Fprintln(t.Out)
		}
		c.printSettings(t.Out, dir, m, members)
	}
	return nil
}

// parseMembers parses id=host or id=host:port. IDs and addresses must be unique, or certificates and votes would be
// mixed up.
func parseMembers(words []string) ([]member, error) {
	var list []member
	for _, w := range words {
		id, host, ok := strings.Cut(w, "=")
		m := member{id: id, host: strings.Trim(host, "[]"), port: agentPort}
		if h, p, err := net.SplitHostPort(host); err == nil {
			m.host, m.port = h, p
		}
		if _, err := net.LookupPort("tcp", m.port); err != nil || !ok || !hostWord.MatchString(m.host) && net.ParseIP(m.host) == nil {
			return nil, fmt.Errorf("%q is not of the form id=host or id=host:port", w)
		}
		if !raftnode.ValidName(m.id) {
			return nil, fmt.Errorf("agent id %q may contain only letters, digits, dots, dashes and underscores", m.id)
		}

		for _, other := range list {
			if other.id == m.id {
				return nil, fmt.Errorf("agent %q is given twice", m.id)
			}
			if other.addr() == m.addr() {
				return nil, fmt.Errorf("agents %q and %q have the same address; give each agent on a host a different port", other.id, m.id)
			}
		}
		list = append(list, m)
	}
	return list, nil
}

// withoutDir returns the agents that have no directory yet. It fails if there are none.
func withoutDir(dir string, members []member) ([]member, error) {
	var missing []member
	for _, m := range members {
		_, err := os.Lstat(filepath.Join(dir, m.id))
		switch {
		case errors.Is(err, os.ErrNotExist):
			missing = append(missing, m)
		case err != nil:
			return nil, fmt.Errorf("look for earlier files: %w", err)
		}
	}
	if len(missing) == 0 {
		return nil, fmt.Errorf("%s already has the files of every agent; use --renew to overwrite them", dir)
	}
	return missing, nil
}

// authority opens the CA given by --ca or the one in dir, or creates one in dir.
func (c initCommand) authority(dir string, now time.Time) (*raftnode.CA, error) {
	if c.CA != "" {
		return raftnode.OpenCA(c.CA, c.Cluster)
	}
	ca, err := raftnode.OpenCA(dir, c.Cluster)
	if !errors.Is(err, os.ErrNotExist) {
		return ca, err
	}
	if ca, err = raftnode.NewCA(c.Cluster, now); err != nil {
		return nil, err
	}
	return ca, ca.Save(dir)
}

// issue writes an agent's directory, replacing the previous one only when the new one is complete.
func issue(ca *raftnode.CA, dir string, m member, now time.Time) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create the agent's directory: %w", err)
	}
	tmp, err := os.MkdirTemp(dir, ".new-*")
	if err != nil {
		return fmt.Errorf("create the agent's directory: %w", err)
	}
	defer os.RemoveAll(tmp)
	if _, err := ca.Issue(tmp, m.id, now, m.host); err != nil {
		return err
	}
	own := filepath.Join(dir, m.id)
	if err := errors.Join(os.RemoveAll(own), os.Rename(tmp, own)); err != nil {
		return fmt.Errorf("create the agent's directory: %w", err)
	}
	return nil
}

// printSettings prints one agent's settings. Strings are quoted, because YAML would misread an ID such as 007 or yes.
func (c initCommand) printSettings(out io.Writer, dir string, m member, all []member) {
	own := filepath.Join(dir, m.id)
	fmt.Fprintf(out, "# agent %s\ncluster:\n  name: %q\n  id: %q\n  listen: %q\n  peers:\n", m.id, c.Cluster, m.id, listenAddr(m))
	for _, p := range all {
		fmt.Fprintf(out, "    - %q\n", p.id+"="+p.addr())
	}
	fmt.Fprintf(out, "  ca-file: %q\n  cert-file: %q\n  key-file: %q\n",
		filepath.Join(own, "ca.crt"), filepath.Join(own, "agent.crt"), filepath.Join(own, "agent.key"))
}

// listenAddr returns a loopback address unchanged. Otherwise it listens on all interfaces, because the host name may
// resolve to an address that is not local.
func listenAddr(m member) string {
	if ip := net.ParseIP(m.host); m.host == "localhost" || ip != nil && ip.IsLoopback() {
		return m.addr()
	}
	return net.JoinHostPort("", m.port)
}
