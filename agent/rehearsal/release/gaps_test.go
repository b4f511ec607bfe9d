package release

import (
	"strings"
	"testing"

	"foreshadow/agent/postgres/pgtest"
	"foreshadow/agent/rehearsal"
	"foreshadow/agent/rehearsal/report"
	"foreshadow/forecast"
)

func TestNamesMustExistBetweenTransactions(t *testing.T) {
	t.Parallel()
	instance := newTestInstance(t)
	instance.Run("next", forumSQL)
	usage := forumUsage()
	r, err := rehearsal.New(rehearsal.Options{Dir: pgtest.Dir(t), Instances: instance,
		Source: func(string) (rehearsal.Source, error) {
			return sourceOf(func() []forecast.RoleUsage { return usage[:1] }), nil
		}})
	if err != nil {
		t.Fatal(err)
	}

	params := map[string]string{"duration": "1ms", "max_block": "1 min", "statements": "1/h: SELECT id FROM open_orders"}
	const (
		dropView    = "DROP VIEW open_orders"
		createView  = "CREATE VIEW open_orders AS SELECT id FROM orders"
		grant       = "GRANT SELECT ON open_orders TO web"
		rename      = "ALTER TABLE posts RENAME slug TO old"
		renameAgain = "ALTER TABLE posts RENAME old TO slug"
	)
	for _, c := range []struct {
		name          string
		statements    []string
		verdict, want string
	}{
		{"two transactions", []string{dropView, createView, grant}, report.Fail,
			"public.open_orders does not exist between two transactions"},
		{"one transaction", []string{"BEGIN", dropView, createView, grant, "COMMIT"}, report.Pass, ""},
		{"behind a view", []string{"ALTER TABLE orders RENAME TO old", "ALTER TABLE old RENAME TO orders"}, report.Pass, ""},
		{"rare statement", []string{rename, renameAgain}, report.Fail, "public.posts.slug does not exist"},
	} {
		test := startCommand(t, r, params)
		dialCommand(t, test).run(c.statements...)
		result := finishCommand(t, test, 0, c.verdict, "")
		if got := result.Reason + result.Remarks.String(); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %q", c.name, got, c.want)
		}
	}
}
