package policy

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"foreshadow/cluster/state"
	"foreshadow/sql/ast"
	"foreshadow/sql/parse"
	"foreshadow/sql/sqlerr"
	"foreshadow/sql/units"
)

var sunday = time.Date(2026, 12, 20, 17, 0, 0, 0, time.UTC)

// define reads a statement and defines its policy, as the agent does.
func define(t testing.TB, sql string, now time.Time) (Definition, error) {
	t.Helper()
	st, err := parse.Statement(sql)
	if err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
	return defined(t, st.(ast.CreatePolicy), now)
}

func defined(t testing.TB, st ast.CreatePolicy, now time.Time) (Definition, error) {
	t.Helper()
	in := Intent{Statement: st, Source: "shop", MaxSize: 20 << 30, TTL: 7 * day, Now: now}
	if st.When != nil {
		i, err := units.ParseInterval(st.When.Within)
		if err != nil {
			t.Fatal(err)
		}
		in.Within = i.Add(now).Sub(now)
	}
	return Define(in)
}

func TestShortestStatementsGetDefaultLimits(t *testing.T) {
	t.Parallel()
	for sql, want := range map[string]string{
		"WHEN LIMIT 'disk' REACHED WITHIN '30 days' DO CREATE PREDICTIVE INSTANCE next AT HORIZON '90 days'": `
			"action":"CREATE PREDICTIVE INSTANCE","ends":"2027-03-20T17:00:00Z","runs":10,"instances":1,
			"max_size_bytes":21474836480,"ttl_seconds":604800,"pause_seconds":604800`,
		"EVERY '@daily' DO CREATE PREDICTIVE INSTANCE tomorrow": `
			"action":"CREATE PREDICTIVE INSTANCE","ends":"2027-03-20T17:00:00Z","runs":90,"instances":1,
			"max_size_bytes":21474836480,"ttl_seconds":172800,"replaces_instance":true`, // until the next one is built
		"EVERY '@weekly' DO ALTER PREDICTIVE INSTANCE next REFRESH": `
			"action":"ALTER PREDICTIVE INSTANCE REFRESH","ends":"2027-03-20T17:00:00Z","runs":12`,
		"EVERY '0 3 1 * *' TIME ZONE 'europe/berlin' DO RUN DRILL ON next;": `
			"ends":"2027-03-20T17:00:00Z","runs":3`,
		"EVERY '@weekly' WITH (ends = '2027-01-31', runs = 2) DO CREATE SNAPSHOT week AS OF 'now'": `
			"action":"CREATE SNAPSHOT","ends":"2027-01-31T00:00:00Z","runs":2`,
		"WHEN LIMIT 'disk' REACHED WITHIN '60 days' DO CREATE PREDICTIVE INSTANCE next WITH (role = successor)": `
			"action":"CREATE PREDICTIVE INSTANCE","ends":"2027-03-20T17:00:00Z","runs":10,"pause_seconds":604800,
			"asks":"both accounts decide on each successor"`,
		"EVERY '@weekly' DO TEST RELEASE 'ALTER TABLE a ADD b int' AT HORIZON '30 days'": `
			"action":"CREATE PREDICTIVE INSTANCE","ends":"2027-03-20T17:00:00Z","runs":12,"instances":1,
			"max_size_bytes":21474836480,"ttl_seconds":86400`,
		"WHEN LOAD 'cpu' > '80 %' WITHIN '1 day' WITH (pause = '1 hour') DO NOTIFY 'look'": `
			"ends":"2027-03-20T17:00:00Z","runs":10,"pause_seconds":3600`,
		"EVERY '@daily' WITH (max_size = '5GB', ttl = '2 hours') DO CREATE PREDICTIVE INSTANCE a WITH (max_size = '2GB')": `
			"action":"CREATE PREDICTIVE INSTANCE","ends":"2027-03-20T17:00:00Z","runs":90,"instances":1,
			"max_size_bytes":2147483648,"ttl_seconds":7200`,
	} {
		d, err := define(t, "CREATE PREDICTIVE POLICY p "+sql, sunday)
		if err != nil {
			t.Errorf("%s: %v", sql, err)
			continue
		}
		text, err := json.Marshal(d)
		if err != nil {
			t.Fatal(err)
		}
		envelope := `,` + strings.NewReplacer("\n", "", "\t", "").Replace(want) + `,"with":`
		if !strings.Contains(string(text), envelope) {
			t.Errorf("%s:\n%s\nlacks\n%s", sql, text, envelope)
		}
		if again, err := Parse(string(text)); err != nil || !cmp.Equal(again, d) {
			t.Errorf("%s is read back as %+v: %v, want %+v", sql, again, err, d)
		}
	}
}

func TestInvalidDefinitionsAreRefused(t *testing.T) {
	t.Parallel()
	instance := "DO CREATE PREDICTIVE INSTANCE next"
	for sql, want := range map[string]string{
		"EVERY '0 0 30 2 *' DO NOTIFY":                                                          "never comes",
		"EVERY 'daily' DO NOTIFY":                                                               "five fields",
		"EVERY '@daily' TIME ZONE 'Europe/Atlantis' DO NOTIFY":                                  "time zone \"Europe/Atlantis\" not recognized",
		"EVERY '@daily' TIME ZONE 'local' DO NOTIFY":                                            "time zone",
		"EVERY '@yearly' WITH (ends = '10 days') DO NOTIFY":                                     "does not come before the policy ends",
		"EVERY '@yearly' WITH (ends = '2027-01-01') DO NOTIFY":                                  "does not come before the policy ends",
		"EVERY '@hourly' DO CREATE SNAPSHOT s AS OF 'now'":                                      "2159 snapshots",
		"EVERY '@daily' WITH (ends = '91 days') DO NOTIFY":                                      "more than 90 days ahead",
		"EVERY '@daily' WITH (ends = '2026-12-01') DO NOTIFY":                                   "would have ended",
		"EVERY '@daily' WITH (ends = 'never') DO NOTIFY":                                        "ends",
		"EVERY '@daily' WITH (runs = 0) DO NOTIFY":                                              "runs",
		"EVERY '@daily' WITH (size = 1) DO NOTIFY":                                              "unrecognized",
		"EVERY '@daily' WITH (pause = '1 day') DO NOTIFY":                                       "needs a condition",
		"EVERY '@daily' WITH (max_size = '1GB') DO NOTIFY":                                      "builds none",
		"EVERY '@daily' WITH (ttl = '1 day') DO RUN DRILL ON next":                              "builds none",
		"EVERY '@daily' WITH (max_size = '30GB') " + instance:                                   "exceeds the agent's limit",
		"EVERY '@daily' WITH (instances = 3) " + instance:                                       "always builds",
		"EVERY '@daily' WITH (ttl = '1 day') " + instance:                                       "would still exist",
		"EVERY '*/5 * * * *' " + instance:                                                       "would still exist",
		"EVERY '@daily' " + instance + " WITH (ttl = '2 days')":                                 "would still exist",
		"EVERY '@weekly' WITH (ttl = '1 h') " + instance + " WITH (ttl = '2 h')":                "more than the policy's ttl",
		"EVERY '@monthly' " + instance + " WITH (role = successor)":                             "would still exist",
		"EVERY '@weekly' WITH (runs = 1, ttl = '1 h') " + instance + " WITH (role = successor)": "have limits",
		"EVERY '@weekly' WITH (max_size = '1GB') " + instance + " WITH (max_size = '2GB')":      "more than the policy's max_size",
		"EVERY '@weekly' WITH (ttl = '1 h') DO TEST RELEASE 'x' AT HORIZON '30 days'":           "more than the policy's ttl",
	} {
		_, err := define(t, "CREATE PREDICTIVE POLICY p "+sql, sunday)
		if e := sqlerr.From(err); err == nil || e.Code != sqlerr.InvalidParameterValue || e.Hint == "" ||
			!strings.Contains(e.Message, want) {
			t.Errorf("%s: %v, want %q", sql, err, want)
		}
	}

	for _, name := range []string{"disk\u200b", "disk ", "a\nb", strings.Repeat("a", 64)} {
		if _, err := defined(t, ast.CreatePolicy{Name: name, Every: "@daily", Do: "NOTIFY"}, sunday); sqlerr.Code(err) != sqlerr.InvalidName {
			t.Errorf("the name %q: %v, want SQLSTATE %s", name, err, sqlerr.InvalidName)
		}
	}

	drop := ast.CreatePolicy{Every: "@daily", Do: "DROP PREDICTIVE INSTANCE a", Action: ast.DropInstance{Name: "a"}}
	if _, err := defined(t, drop, sunday); sqlerr.Code(err) != sqlerr.FeatureNotSupported {
		t.Errorf("a policy that drops: %v, want SQLSTATE 0A000", err)
	}
}

func TestEnvelopeCoversOnlyApprovedRuns(t *testing.T) {
	t.Parallel()
	d, err := define(t, "CREATE PREDICTIVE POLICY p EVERY '@weekly' WITH (max_size = '5GB') DO "+
		"CREATE PREDICTIVE INSTANCE next", sunday)
	if err != nil {
		t.Fatal(err)
	}
	where := state.Target{Agent: "a", Source: "shop", Name: "p"}
	approved := state.Request{Kind: state.CreatePolicy, Target: where, Args: d.Args()}
	for plan, covered := range map[string]bool{
		`"ttl_seconds":691200,"storage_capacity":{"max_bytes":5368709120}`: true,
		`"ttl_seconds":691201,"storage_capacity":{"max_bytes":5368709120}`: false,
		`"ttl_seconds":691200,"storage_capacity":{"max_bytes":5368709121}`: false,
	} {
		r := state.Request{Kind: state.CreateInstance, Target: where, Statement: d.Do,
			Plan: `{"masking":{"mode":"rules"},` + plan + `}`}
		if refusal := state.Covers(&approved, &r); (refusal == nil) != covered {
			t.Errorf("Covers(%s) = %v, want covered = %t", plan, refusal, covered)
		}
	}
}

// One person can remove a label on the primary without approval.
func TestRemovedMaskingLabelRequiresNewApproval(t *testing.T) {
	t.Parallel()
	d, err := define(t, "CREATE PREDICTIVE POLICY p EVERY '@weekly' DO CREATE PREDICTIVE INSTANCE next", sunday)
	if err != nil {
		t.Fatal(err)
	}
	plan := func(mode, columns string) string {
		return `{"ttl_seconds":1,"storage_capacity":{"max_bytes":1},"masking":{"mode":"` + mode + `","tables":[` +
			`{"relation":"public.customers","columns":[` + columns + `]}]}}`
	}

	email, phone := `{"name":"email","using":"email"}`, `{"name":"phone","using":"digits"}`
	d.Masked = state.Masked(plan("rules", email+`,{"name":"id","using":"keep"}`))
	approved := state.Request{Kind: state.CreatePolicy, Args: d.Args()}
	for plan, covered := range map[string]bool{
		plan("rules", email): true, plan("rules", phone+","+email): true, plan("strict", email): true,
		plan("rules", phone): false, plan("rules", ""): false, plan("rules", `{"name":"email","using":"keep"}`): false,
	} {
		r := state.Request{Kind: state.CreateInstance, Statement: d.Do, Plan: plan}
		if refusal := state.Covers(&approved, &r); (refusal == nil) != covered {
			t.Errorf("Covers(%s) = %v, want covered = %t", plan, refusal, covered)
		}
	}

	d.Masked = state.Masked(plan("strict", email))
	approved.Args = d.Args()
	r := state.Request{Kind: state.CreateInstance, Statement: d.Do, Plan: plan("rules", email)}
	if state.Covers(&approved, &r) == nil {
		t.Error("strict masking became that by rules")
	}
}

func TestAlterMergesIntoDefinition(t *testing.T) {
	t.Parallel()
	d, err := define(t, "CREATE PREDICTIVE POLICY p WHEN LIMIT 'disk' REACHED WITHIN '30 days' "+
		"WITH (runs = 3, max_size = '5GB', pause = '1 day') DO CREATE PREDICTIVE INSTANCE next", sunday)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		sql   string
		check func(Definition) bool
	}{
		{"SET (ttl = '3 days')", func(d Definition) bool {
			return d.TTLSeconds == 3*86400 && d.Runs == 3 && d.MaxSize == 5<<30 && d.PauseSeconds == 86400 &&
				d.When.Within == 30*day && d.Ends.Equal(sunday.Add(maxLifetime))
		}},
		{"EVERY '@weekly' TIME ZONE 'Asia/Tokyo'", func(d Definition) bool {
			return d.When == nil && d.Every == "@weekly" && d.PauseSeconds == 0 && d.Runs == 3
		}},
		{"EVERY '@monthly'", func(d Definition) bool { return d.TimeZone == "Asia/Tokyo" && len(d.Next) == 3 }},
		{"SET (ends = '80 days') DO NOTIFY 'all''s well'", func(d Definition) bool {
			return d.MaxSize == 0 && d.Action == "" && d.Do == "NOTIFY 'all''s well'" &&
				d.Ends.Equal(sunday.Add(82*day))
		}},
		{"WHEN LOAD 'cpu' > '90 %' WITHIN '2 days'", func(d Definition) bool {
			return d.Every == "" && d.TimeZone == "" && d.When.Measure == "cpu" && d.Do == "NOTIFY 'all''s well'"
		}},
	} {
		st, err := parse.Statement("ALTER PREDICTIVE POLICY p " + c.sql)
		if err != nil {
			t.Fatal(err)
		}
		whole, err := Merge(d, st.(ast.AlterPolicy))
		if err == nil {
			d, err = defined(t, whole, sunday.Add(2*day))
		}
		if err != nil || !c.check(d) {
			t.Errorf("%s: definition = %+v, %v, want the change merged", c.sql, d, err)
		}
	}
}

func TestRunCompletesApprovedStatement(t *testing.T) {
	t.Parallel()
	for do, want := range map[string]ast.Statement{
		"CREATE PREDICTIVE INSTANCE a WITH (ttl = '1 h')": ast.CreateInstance{Name: "a",
			Params: ast.Params{{Name: "ttl", Value: "1 hour"}, {Name: "max_size", Value: "5368709120"}}},
		"CREATE PREDICTIVE INSTANCE a WITH (max_size = '1GB')": ast.CreateInstance{Name: "a",
			Params: ast.Params{{Name: "ttl", Value: "8 days"}, {Name: "max_size", Value: "1073741824"}}},
		"CREATE SNAPSHOT s AS OF 'now'":             ast.CreateSnapshot{Name: "s_20261220_1700", AsOf: "2026-12-20T17:00:00Z"},
		"CREATE SNAPSHOT s AS OF 'Yesterday 18:00'": ast.CreateSnapshot{Name: "s_20261220_1700", AsOf: "2026-12-19 18:00"},
		"RUN DRILL ON a":                            ast.RunDrill{Name: "a"},
		"NOTIFY":                                    nil,
	} {
		with := ""
		if strings.Contains(do, "INSTANCE") {
			with = "WITH (max_size = '5GB') "
		}
		d, err := define(t, "CREATE PREDICTIVE POLICY p EVERY '@weekly' "+with+"DO "+do, sunday)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := d.Statement(sunday); err != nil || !cmp.Equal(got, want) {
			t.Errorf("%s runs %+v: %v, want %+v", do, got, err, want)
		}
	}
}

func TestPolicyAltersInstancesOnlyByRefresh(t *testing.T) {
	t.Parallel()
	for _, change := range []string{"RESET", "SET (copies = 9)"} {
		_, err := define(t, "CREATE PREDICTIVE POLICY p EVERY '@daily' DO ALTER PREDICTIVE INSTANCE next "+change, sunday)
		if sqlerr.Code(err) != sqlerr.FeatureNotSupported {
			t.Errorf("%s: error = %v, want SQLSTATE 0A000", change, err)
		}
	}
}
