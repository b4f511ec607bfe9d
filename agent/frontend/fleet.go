package frontend

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/database"
	"foreshadow/agent/database/group"
	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict/findings"
	"foreshadow/cluster"
	"foreshadow/sql/engine"
	"foreshadow/sql/sqlerr"
)

// summary is everything that an agent tells the others about itself. It must not contain values from tables, so it
// omits all free text: messages, and the description, evidence and fix of a finding. Each change is sent to every agent,
// so the summary of an idle agent must stay the same. Other releases read it, so fields can only be added.
type summary struct {
	Version, Host, Port string
	System              string    `json:",omitempty"` // the primary's system identifier
	Rehearsed           time.Time `json:",omitzero"`
	Sources             []sourceSummary
	Instances           []instanceSummary `json:",omitempty"`
	Successors          []string          `json:",omitempty"`
	Group               group.Report      `json:",omitzero"`
}

type sourceSummary struct {
	Name, State  string
	Lag          int64            // seconds, or -1 if unknown
	Checked, Due time.Time        `json:",omitzero"`
	Complete     bool             // all checks succeeded, and all findings are listed
	Findings     []findingSummary `json:",omitempty"`
}

type findingSummary struct {
	Severity, Kind, Object string
	Early, Median, Due     time.Time `json:",omitzero"`
}

type instanceSummary struct {
	Name, State, Source, Fidelity string
	Horizon, Expires              time.Time `json:",omitzero"`
	Size                          int64
}

const observing = database.Observing

const maxFleetFindings = 200 // in one summary; the agent's databases have equal shares

// Summary returns this agent's contribution to the fleet views. addr is the address of its listener for clients.
func (v Views) Summary(version, addr string) json.RawMessage {
	s := summary{Version: version, Group: v.o.Group.Report(), Successors: slices.Compact(v.o.Successors.Names())}
	if dir, socket := strings.CutPrefix(v.o.Settings.Server.Listen, "unix:"); socket {
		s.Host, s.Port = dir, "5432"
	} else { // both addresses are valid, because the agent is listening
		s.Host, _, _ = net.SplitHostPort(v.o.Settings.Server.Listen)
		_, s.Port, _ = net.SplitHostPort(addr)
	}

	s.System, s.Rehearsed, s.Group.Captured = v.o.Databases.SystemID(), v.o.Rehearsals.LastPass(), v.o.Databases.Captured()
	all := v.o.Databases.List()
	for _, d := range all {
		one, capture := summarizeFindings(d.Predictor.Findings(), max(1, maxFleetFindings/len(all))), d.Status()
		one.Name, one.State, one.Lag, one.Complete = d.Name, capture.State, -1, one.Complete && !d.Predictor.Failed()
		one.Complete = one.Complete || capture.State == observing // the owner reports the findings
		if lag := max(0, time.Since(capture.Reached)); lag < time.Minute {
			one.Lag = int64(lag.Seconds()) / 10 * 10
		} else if !capture.Reached.IsZero() {
			one.Lag = int64(lag.Minutes()) * 60
		}
		s.Sources = append(s.Sources, one)
	}

	for _, i := range v.o.Instances.Registry.List() {
		s.Instances = append(s.Instances, instanceSummary{i.Name, i.State, i.Source, i.Fidelity, i.Horizon, i.ExpiresAt, i.SizeBytes})
	}
	text, _ := json.Marshal(s) // fails only for a year after 9999; the agent is then listed as not reporting
	return text
}

// summarizeFindings lists the worst findings.
func summarizeFindings(list findings.List, limit int) sourceSummary {
	s := sourceSummary{Checked: list.At, Complete: !list.At.IsZero() && len(list.Failed) == 0 && len(list.Findings) <= limit}
	for i, f := range list.Findings {
		due := f.Due(list.At)
		if !due.IsZero() && (s.Due.IsZero() || due.Before(s.Due)) {
			s.Due = due
		}
		if i < limit {
			s.Findings = append(s.Findings, findingSummary{f.Severity, f.Kind, f.Object, f.Early, f.Median, due})
		}
	}
	return s
}

// fleetAgent is an agent with its decoded summary. reported is zero if there is no summary.
type fleetAgent struct {
	cluster.Report
	summary
	now, reported time.Time
}

func decodeFleet(reports []cluster.Report, now time.Time) (all []fleetAgent) {
	for _, r := range reports {
		a := fleetAgent{Report: r, now: now, reported: now.Add(-r.Age).Truncate(time.Second)}
		if json.Unmarshal(r.Summary, &a.summary) != nil {
			a.summary, a.reported, a.Reporting = summary{}, time.Time{}, false
		}
		if a.Host == "" || net.ParseIP(a.Host).IsUnspecified() { // it listens on all addresses
			host, _, _ := net.SplitHostPort(r.Addr)
			a.Host = cmp.Or(host, "localhost")
		}
		all = append(all, a)
	}
	return all
}

// connection returns the connection string for one of the agent's databases.
func (a fleetAgent) connection(database string) string {
	if database == "" {
		return ""
	}
	return fmt.Sprintf("host=%s port=%s dbname=%s", conninfo.Quote(a.Host), a.Port, conninfo.Quote(database))
}

func (a fleetAgent) daysLeft(due time.Time) any {
	if due.IsZero() {
		return nil
	}
	return max(0, int64(due.Sub(a.now).Hours()/24))
}

// fleet returns a view of all agents. It is empty for a reader login, whose privileges apply to one primary only.
func (v Views) fleet(lines func(fleetAgent) [][]any) engine.View {
	return func(ctx context.Context, login engine.Login) (rows [][]any, err error) {
		if login.Account == "" {
			return nil, login.Notice(ctx, sqlerr.Notice("the fleet is shown only to members of the two accounts"))
		}
		var notices []*sqlerr.Error
		for _, a := range decodeFleet(v.o.Cluster.Fleet(), time.Now()) {
			rows = append(rows, lines(a)...)
			if !a.Reporting || slices.ContainsFunc(a.Sources, func(s sourceSummary) bool { return !s.Complete }) {
				notices = []*sqlerr.Error{sqlerr.Notice("the data of some agents is old or incomplete").
					WithHint("See the columns reporting, reported_at and complete of foreshadow.fleet.")}
			}
		}
		return rows, login.Notice(ctx, notices...)
	}
}

// fleetLines returns the agent's rows of foreshadow.fleet. An agent without known databases has one row.
func fleetLines(a fleetAgent) (rows [][]any) {
	if len(a.Sources) == 0 {
		a.Sources = []sourceSummary{{Lag: -1}}
	}
	for _, s := range a.Sources {
		var worst findingSummary
		if len(s.Findings) > 0 {
			worst = s.Findings[0]
		}
		rows = append(rows, []any{a.ID, nullIfZero(s.Name), nullIfZero(s.State), nullIfNegative(s.Lag), a.daysLeft(s.Due),
			nullIfZero(worst.Severity), nullIfZero(worst.Kind), nullIfZero(worst.Object), s.Complete,
			nullIfZero(a.Version), a.Reporting, timeOrNull(a.reported), nullIfZero(a.connection(s.Name)),
			nullIfZero(a.Group.Server.Role), nullIfZero(a.Group.Claim.Owner)})
	}
	return rows
}

func fleetFindingLines(a fleetAgent) (rows [][]any) {
	for _, s := range a.Sources {
		for _, f := range s.Findings {
			rows = append(rows, []any{a.ID, s.Name, f.Severity, f.Kind, f.Object, a.daysLeft(f.Due), timeOrNull(f.Early),
				timeOrNull(f.Median), s.Checked, a.reported})
		}
	}
	return rows
}

func fleetInstanceLines(a fleetAgent) (rows [][]any) {
	for _, i := range a.Instances {
		rows = append(rows, []any{a.ID, i.Source, i.Name, i.State, i.Fidelity, timeOrNull(i.Horizon), i.Size,
			timeOrNull(i.Expires), a.reported, a.connection(i.Name)})
	}
	return rows
}

// Locate implements engine.Options.Locate.
func (v Views) Locate(name string, connecting bool) string {
	return v.locate(func(a fleetAgent) string { return a.databaseOf(name, connecting) })
}

// databaseOf returns the database to connect to for one of the agent's sources, instances or successors, or "".
func (a fleetAgent) databaseOf(name string, connecting bool) (database string) {
	if i := slices.IndexFunc(a.Instances, func(i instanceSummary) bool { return i.Name == name }); i >= 0 {
		database = a.Instances[i].Source
		if connecting { // statements about an instance run in its source
			database = name
		}
	}
	for _, s := range a.Sources {
		if s.Name == name && s.State != observing || database == "" && slices.Contains(a.Successors, name) {
			database = s.Name
		}
	}
	return database
}

// LocatePolicy implements engine.Options.LocatePolicy.
func (v Views) LocatePolicy(name string) string {
	databases := map[string]string{}
	for _, p := range v.o.Cluster.Local.Policies() {
		if t := p.Request.Target; t.Name == name {
			databases[t.Agent] = t.Source
		}
	}
	return v.locate(func(a fleetAgent) string { return databases[a.ID] })
}

// locate returns a hint that names the other agents for which find returns a database.
func (v Views) locate(find func(fleetAgent) (database string)) string {
	var places []string
	for _, a := range decodeFleet(v.o.Cluster.Fleet(), time.Now()) {
		database := find(a)
		if database == "" || a.Summary == nil { // without a summary, the port is unknown
			continue
		} else if a.Self { // the error is about something else
			return ""
		}
		places = append(places, fmt.Sprintf("agent %s: %s", a.ID, a.connection(database)))
		if a.Host == "localhost" || a.Host[0] == '/' || net.ParseIP(a.Host).IsLoopback() {
			places[len(places)-1] += " (on that agent's host)"
		}
	}
	if most := 3; len(places) > most {
		places = append(places[:most], fmt.Sprintf("%d more in foreshadow.fleet", len(places)-most))
	}
	if len(places) == 0 {
		return ""
	}
	return "Connect to " + strings.Join(places, ", or to ")
}
