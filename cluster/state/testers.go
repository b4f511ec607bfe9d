package state

import "fmt"

// The right to test is stored like a masking rule, as the parameters of a model whose source does not exist. Agents of
// earlier versions replicate it and ignore it.

// Arguments of a request that grants or revokes the right to test, in addition to ArgSource and ArgLogin.
const (
	ArgTestRole = "test_role" // the login's role when the right was granted; empty revokes the right
	ArgInstance = "instance"
)

// TestGrant lets a read-only login of one agent run release tests and load tests on any instance with a given name.
type TestGrant struct {
	Source, Instance, Login, Role string
	Request                       uint64
}

// SetTestGrant makes a proposal grant the right, or revoke it if the role is empty.
func (c *Propose) SetTestGrant(g TestGrant) {
	c.Target.Source, c.Target.Name = fmt.Sprintf("tests by %q on %q in %q", g.Login, g.Instance, g.Source), g.Instance
	c.Args = map[string]string{ArgSource: g.Source, ArgInstance: g.Instance, ArgLogin: g.Login, ArgTestRole: g.Role}
}

// TestGrants returns the rights in force on an agent.
func (s *State) TestGrants(agent string) []TestGrant {
	var out []TestGrant
	for _, key := range sortedKeys(s.d.Models) {
		if m := s.d.Models[key]; m.Agent == agent && m.Params[ArgTestRole] != "" {
			p := m.Params
			out = append(out, TestGrant{p[ArgSource], p[ArgInstance], p[ArgLogin], p[ArgTestRole], m.Request})
		}
	}
	return out
}

// FindTestGrant returns the grant for the source, instance and login of wanted.
func FindTestGrant(grants []TestGrant, wanted TestGrant) (TestGrant, bool) {
	for _, g := range grants {
		if g.Source == wanted.Source && g.Instance == wanted.Instance && g.Login == wanted.Login {
			return g, true
		}
	}
	return TestGrant{}, false
}
