package client

import "testing"

func TestAllowLossFlagAddsToTheParameter(t *testing.T) {
	c := testCommand{Instance: "next", AllowLoss: []string{"a.b", "c"}}
	for want, with := range map[string]map[string]string{
		` ON "next" WITH ("allow_loss" = 'a.b, c')`:    nil,
		` ON "next" WITH ("allow_loss" = 'd, a.b, c')`: {"allow_loss": "d"},
	} {
		if got := c.clauses(with); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
