package state

import (
	"fmt"
	"slices"
)

// ArgTestRole is the role that the grantee of GrantTest has. ArgLogin names the grantee, and the target the instance.
const ArgTestRole = "test_role"

// TestGrant lets a reader login of one agent run release tests and load tests on any instance with a given name.
type TestGrant struct {
	Agent    string `json:"agent"`
	Source   string `json:"source"`
	Instance string `json:"instance"`
	Login    string `json:"login"`
	Role     string `json:"role"`
	Request  uint64 `json:"request"`
}

func (g TestGrant) key() string {
	return fmt.Sprintf("grant/%q on %q in %q@%s", g.Login, g.Instance, g.Source, g.Agent)
}

func grantOf(r *Request) TestGrant {
	return TestGrant{r.Target.Agent, r.Target.Source, r.Target.Name, r.Args[ArgLogin], r.Args[ArgTestRole], r.ID}
}

func grantKey(r *Request) string { return grantOf(r).key() }

func grantTest(x *step, r *Request) string {
	x.addGrant(grantOf(r))
	return ""
}

func (x *step) addGrant(g TestGrant) {
	x.removeGrant(g)
	put(&x.d.Grants, g.key(), &g)
}

func (x *step) removeGrant(g TestGrant) {
	x.supersedeLegacyModel(legacyGrantKey(g))
	delete(x.d.Grants, g.key())
	x.bump(g.key())
}

func checkRevokeTest(d *data, r *Request) *Refusal {
	g := grantOf(r)
	if _, ok := FindTestGrant(d.testGrants(g.Agent), g); !ok {
		return refuse(codeUndefined, "login %q has no right to test on predictive instance %q", g.Login, g.Instance).
			hint("foreshadow.test_grants lists the rights in this database.")
	}
	return nil
}

func revokeTest(x *step, r *Request) string {
	x.removeGrant(grantOf(r))
	return "revoked"
}

func describeGrant(r *Request) string {
	g := grantOf(r)
	grantee := " TO " + g.Login + " (role " + g.Role + ")"
	if r.Kind == RevokeTest {
		grantee = " FROM " + g.Login
	}
	return string(r.Kind) + " ON PREDICTIVE INSTANCE " + g.Instance + grantee + inDatabase(r.Target)
}

// TestGrants returns the rights in force on an agent.
func (s *State) TestGrants(agent string) []TestGrant { return s.d.testGrants(agent) }

func (d *data) testGrants(agent string) []TestGrant {
	all := append(values(d.Grants), d.legacyTestGrants()...)
	return slices.DeleteFunc(all, func(g TestGrant) bool { return g.Agent != agent })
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
