package report

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/sampler"
	"foreshadow/forecast"
	"foreshadow/sql/units"
)

// overviewLength is the number of entries in each list of the overview.
const overviewLength = 5

// neverChecked lists common causes of outages that no report can show.
var neverChecked = []string{"whether backups can be restored", "failover", "hardware", "poolers", "bursts of load",
	"locks of future migrations", "tables of other databases", "changes of query plans"}

// Overview describes a database apart from its findings.
type Overview struct {
	Limits       []NearLimit              `json:"nearest_limits"`
	Growth       []predict.TableGrowth    `json:"growing_tables"`
	Statements   []sampler.HeavyStatement `json:"heaviest_statements"`
	Disk         Disk                     `json:"disk,omitzero"`
	SupportEnds  time.Time                `json:"end_of_support,omitzero"`
	NeverChecked []string                 `json:"never_checked"`
}

// NearLimit is a limit and the fraction of it that is used, which is 0 for a limit in time.
type NearLimit struct {
	Kind   string    `json:"kind"`
	Object string    `json:"object"`
	Share  float64   `json:"used"`
	Median time.Time `json:"p50,omitzero"`
}

// nearestLimits orders limits by date, and those without one by use. A disk has no date while WAL is retained, because
// its forecast covers only the tables, or if its finding has none.
func nearestLimits(all []forecast.Limit, found []findings.Finding) (near []NearLimit) {
	undated := slices.ContainsFunc(found, func(f findings.Finding) bool {
		return f.Kind == "wal_archive" || f.Kind == "inactive_slot" || f.Kind == "stalled_slot" ||
			f.Kind == "disk" && f.Median.IsZero()
	})
	for _, l := range all {
		n := NearLimit{Kind: l.Kind, Object: l.Object, Median: l.P50}
		if l.Kind == "disk" && undated {
			n.Median = time.Time{}
		}
		if share := l.Current / l.Max; l.Kind != "partition_range" && forecast.Finite(share) {
			n.Share = share
		}
		if n.Share >= 0.001 || !n.Median.IsZero() {
			near = append(near, n)
		}
	}

	slices.SortStableFunc(near, func(a, b NearLimit) int {
		return cmp.Or(forecast.CompareDates(a.Median, b.Median), cmp.Compare(b.Share, a.Share))
	})

	// Distant dates must not displace a limit that is nearly used up.
	n := min(len(near), overviewLength)
	return append(near[:n], slices.DeleteFunc(near[n:], func(l NearLimit) bool { return l.Share < 0.8 })...)
}

func (r *Report) readOverview(ctx context.Context, db *conninfo.Reader, result predict.SurveyResult, major int) {
	r.Limits, r.Growth = nearestLimits(result.Limits, r.Findings), result.Growth[:min(len(result.Growth), overviewLength)]
	r.Disk.UnknownGrowth = result.UnknownGrowth
	r.NeverChecked = neverChecked
	if major < 15 {
		r.NeverChecked = append(slices.Clone(neverChecked), "the version of the default collation")
	}
	if major > 0 {
		r.SupportEnds = findings.EndOfSupport(major)
	}

	var err error
	if r.Statements, err = sampler.Heaviest(ctx, db, overviewLength); err != nil {
		r.Note("Statements were not examined, because pg_stat_statements is not installed or cannot be read.")
	}
}

// Section is a titled list that follows the findings.
type Section struct {
	Title string
	Items []string
}

// Sections returns the overview, the notes and the failures, for all formats but JSON.
func (r *Report) Sections() []Section {
	var limits, disk, growth, statements []string
	for _, l := range r.Limits {
		text := l.Kind + " " + l.Object
		if l.Share > 0 {
			text += fmt.Sprintf(", %.1f%% used", math.Floor(1000*l.Share)/10) // 100% means exhausted
		}
		if !l.Median.IsZero() {
			text += ", reached around " + l.Median.Format(time.DateOnly)
		}
		limits = append(limits, text)
	}
	if !r.SupportEnds.IsZero() {
		limits = append(limits, "end of support of this major version, "+r.SupportEnds.Format(time.DateOnly))
	}
	if d := r.Disk; d.Size > 0 {
		disk = []string{d.Describe(d.Used), fmt.Sprintf("The growth of %d%% of this is unknown.", int(100*d.UnknownGrowth))}
	}
	if r.Disk.Declared {
		disk = append(disk, "All parts are assumed to be on one disk. Files that SQL does not show are not counted.")
	}
	for _, g := range r.Growth {
		growth = append(growth, fmt.Sprintf("%s, %s, gains %s a month", g.Table, units.Size(g.Bytes), units.Size(g.Monthly)))
	}
	for _, s := range r.Statements {
		statements = append(statements, fmt.Sprintf("%.0f%% of the time, calls %d: %.120s", 100*s.Share, s.Calls, s.Text))
	}

	return slices.DeleteFunc([]Section{
		{"Nearest limits", limits},
		{"Disk", disk},
		{"Fastest-growing tables", growth},
		{"Heaviest statements", statements},
		{"Scope", []string{"Checked, as far as the role may see: limits, " + strings.Join(r.Checked, ", ") + ".",
			"Never checked: " + strings.Join(r.NeverChecked, ", ") + "."}},
		{"Not checked, or assumed", r.Notes},
		{"Checks that failed", r.Failed},
	}, func(s Section) bool { return len(s.Items) == 0 })
}
