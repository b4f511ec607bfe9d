package findings

import (
	"cmp"
	"context"
	"slices"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/forecast"
	"foreshadow/sql/references"
)

// A check examines one subject. If it fails, the other checks still run.
type check struct {
	name        string
	run         func(context.Context, *finder) error
	primaryOnly bool // it needs statistics that a standby lacks
}

// checks run in this order, after the limits.
var checks = []check{
	{"retained WAL", checkWAL, false},
	{"wal_keep_size", checkKeptWAL, false},
	{"log files", checkLogFiles, false},
	{"connections", checkConnections, false},
	{"multixact members", checkMultixactMembers, true},
	{"old snapshots", checkSnapshots, true},
	{"subtransactions", checkSubtransactions, false},
	{"anti-wraparound vacuums", checkFreezing, true},
	{"bloat", checkBloat, false},
	{"collation versions", checkCollations, false},
	{"planner statistics", checkStatistics, true},
	{"foreign keys", checkForeignKeys, true},
	{"busy statements", checkStatements, false},
	{"future plans", checkCliffs, false},
	{"settings", checkSettings, false},
	{"end of support", checkVersion, false},
	{"the server's certificate", checkCertificate, false},
	{"expiry of passwords", checkPasswords, false},
	{"crash recoveries", checkRecoveries, true},
	{"indexes", checkIndexes, false},
	{"autovacuum", checkAutovacuum, true},
	{"old rows", checkOldRows, false},
	{"the load of standbys that an agent observes", checkStandbyLoad, false},
}

// finder holds the state of one call of Find.
type finder struct {
	Input
	db      *conninfo.Reader
	server  Server
	list    List
	graph   references.Graph
	widened map[string]bool // columns that an earlier fix widens
	held    map[string]bool // tables whose dead rows an old snapshot explains

	missingIndexes map[string]int // the position in the list of the finding that proposes each index
}

// Find checks a database. If db is nil, the list has only the limits, without fixes.
func Find(ctx context.Context, db *conninfo.Reader, in Input) List {
	f := &finder{Input: in, db: db, widened: map[string]bool{}, held: map[string]bool{}, missingIndexes: map[string]int{},
		list: List{At: in.At, Findings: []Finding{}, Notes: []string{}, Failed: []string{}}}
	if db != nil {
		f.server = ReadServer(ctx, db, &f.list)
	}

	checkLimits(ctx, f)
	for _, c := range checks {
		if db == nil || c.primaryOnly && f.server.Standby {
			continue
		}
		gaps := f.list.gaps
		if f.list.Record(c.name, c.run(ctx, f)) && f.list.gaps == gaps {
			f.list.Checked = append(f.list.Checked, c.name)
		}
	}
	f.list.acknowledge(in.Acknowledgments)

	slices.SortStableFunc(f.list.Findings, func(a, b Finding) int {
		return cmp.Or(slices.Index(severities, a.Severity)-slices.Index(severities, b.Severity),
			forecast.CompareDates(a.Early, b.Early))
	})
	return f.list
}

// add renders a finding with the template of that name.
func (f *finder) add(name string, data interface{ setSubject(subject) }, s subject) {
	s.At, s.DiskFree = f.At, f.diskFree()
	data.setSubject(s)
	found, err := renderFinding(name, data)
	if !f.list.Record(s.Limit.Kind, err) {
		return
	}

	found.Kind, found.Object, found.Early, found.Median = s.Limit.Kind, s.Limit.Object, s.Limit.P10, s.Limit.P50
	found.Severity, found.Limit = f.severity(s.Limit, s.severity), s.Limit
	if s.urgent && found.Severity == Info {
		found.Severity = Warning
	}
	found.Processes, found.Minor = s.processes, s.minor
	found.privateEvidence = s.privateEvidence
	found.Private, found.Table, found.Sampled = !s.public, s.table, s.sampled
	f.list.Findings = append(f.list.Findings, found)
}

func (f *finder) within(date time.Time, ahead time.Duration) bool {
	return !date.IsZero() && date.Sub(f.At) <= ahead
}

// severity rates a finding by its dates. A distant median keeps an uncertain early date from being critical.
func (f *finder) severity(l forecast.Limit, given string) string {
	rank := 2
	switch {
	case l.P10.IsZero():
		return cmp.Or(given, Warning)
	case f.within(l.P10, 14*day), f.within(l.P10, 30*day) && f.within(l.P50, 90*day):
		rank = 0
	case f.within(l.P10, 180*day):
		rank = 1
	}
	return severities[max(rank, slices.Index(severities, given))]
}
