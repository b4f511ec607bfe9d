package predict

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"foreshadow/agent/postgres/conninfo"
	"foreshadow/agent/predict/findings"
	"foreshadow/agent/predict/sampler"
	"foreshadow/forecast"
	"foreshadow/forecast/chart"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

// Ages returns the greatest age, by a column's time, at which a row of a table was updated or deleted since a time,
// and the length of the history that it examined.
type Ages func(ctx context.Context, oid uint32, column string, since time.Time) (changed, watched time.Duration, err error)

// Findings returns the findings of the last run. Their time is zero before the first run.
func (r *Runner) Findings() findings.List { return *cmp.Or(r.found.Load(), &findings.List{}) }

// SetPlans stores what an instance has shown, for the findings of later runs. It starts a run if the number of cliffs
// has changed.
func (r *Runner) SetPlans(ctx context.Context, plans findings.Plans) error {
	before := cmp.Or(r.plans.Swap(&plans), &findings.Plans{})
	if len(before.Cliffs) == len(plans.Cliffs) {
		return nil
	}
	_, err := r.Refresh(ctx)
	return err
}

// renewFindings checks the primary after a run. If the primary cannot be reached, the limits are listed without fixes.
func (r *Runner) renewFindings(ctx context.Context, in *inputs, found []forecast.Limit) {
	if r.o.DSN == "" {
		return
	}
	input := r.reader.findingsInput(ctx, in.bounds(), found, findings.Defaults)
	input.Acknowledgments = r.o.Accepted
	input.Plans = *cmp.Or(r.plans.Load(), &findings.Plans{})
	if r.o.Standbys != nil {
		input.Standbys = r.o.Standbys(ctx)
	}
	within, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()

	db, err := findings.Connect(within, r.o.DSN)
	if err == nil {
		defer db.Close()
	}
	list := findings.Find(within, db, input)
	if err != nil {
		list.Failed = append(list.Failed, "connect to the primary: "+err.Error())
	}
	if ctx.Err() != nil {
		return
	}

	if len(list.Failed) > 0 {
		r.o.Log.Warn("could not complete the checks for findings", "errors", list.Failed)
	}
	r.found.Store(&list)
	if r.o.Found != nil {
		r.o.Found(list)
	}
}

// Survey is a single reading of a database, from which findings are computed without an agent.
type Survey struct {
	At      time.Time
	Series  map[string]forecast.Series
	Rows    Rows
	Sampler *sampler.Sampler
	History Readings // of earlier surveys; Findings adds this one
}

// SizeChart is the key of the chart of all tables' sizes in the result of Survey.Findings.
const SizeChart = ""

// SurveyResult is what a survey shows.
type SurveyResult struct {
	List   findings.List
	Limits []forecast.Limit
	Growth []TableGrowth // fastest first
	// UnknownGrowth is the share of the data disk's used space whose growth is unknown.
	UnknownGrowth float64
	// Charts has relative values, by object: the last value of a history corresponds to the limit's current value.
	Charts map[string]chart.Lines
}

// TableGrowth is the size of a table with its indexes, and its recent growth in 30 days.
type TableGrowth struct {
	Table   string  `json:"table"`
	Bytes   float64 `json:"bytes"`
	Monthly float64 `json:"bytes_per_month"`
}

func fastestGrowing(tables []table) (all []TableGrowth) {
	for i := range tables {
		t := &tables[i]
		rows := known(t.past().Values)
		if len(rows) < minDays || t.rows == 0 {
			continue
		}
		last := len(rows) - 1
		days := min(30, last)
		if daily := (rows[last] - rows[last-days]) / float64(days); daily > 0 {
			all = append(all, TableGrowth{t.relation, t.bytes(), 30 * daily * t.bytes() / t.rows})
		}
	}
	slices.SortFunc(all, func(a, b TableGrowth) int { return cmp.Compare(b.Monthly, a.Monthly) })
	return all
}

// wholeTables returns the tables with partitioned tables in place of their partitions, which grow only for a while.
func (v *volumes) wholeTables() (all []table) {
	isPartition := make([]bool, len(v.tables))
	for _, g := range v.groups {
		if g.relation == total || v.nested(&g) || isPartition[g.members[0]] {
			continue
		}
		whole := g.table
		for _, i := range g.members {
			isPartition[i] = true
			whole.heap.now += v.tables[i].heap.now
			whole.index.now += v.tables[i].index.now
			whole.toast.now += v.tables[i].toast.now
		}
		all = append(all, whole)
	}

	for i, t := range v.tables {
		if !isPartition[i] {
			all = append(all, t)
		}
	}
	return all
}

// Findings forecasts limits with the same models as a run, and checks the database.
func (s Survey) Findings(ctx context.Context, db *conninfo.Reader, o findings.Options) (result SurveyResult, err error) {
	in := &inputs{samples: samples{at: s.At, series: s.Series, readings: s.History}}
	s.History.expire(s.At)
	if at, crashed := in.samples.last(series.LimitRecovery.Name); crashed {
		s.History.add(series.LimitRecovery.Name, s.At, at)
	}
	if in.p, err = readParams(nil); err != nil {
		return result, err
	}
	r := newReader(&Options{Ranges: s.Sampler.Ranges, Partitions: s.Sampler.Partitions, References: s.Sampler.References}, s.Rows)
	if err := r.gatherVolumes(ctx, in); err != nil {
		return result, err
	}

	b := in.bounds()
	b.p.Origins = -1 // only limits with a date need a backtest
	b.charts = map[string]chart.Lines{}
	found, err := b.find(ctx, "", nil)
	if err != nil {
		return result, err
	}

	s.History.applyTrends(b, found)

	var bytes float64
	for i := range in.volumes.tables {
		bytes += in.volumes.tables[i].bytes()
	}
	if sizes := b.filled(bytes); len(sizes.Values) >= minDays {
		if fan, err := in.p.grow(sizes, 365); err == nil {
			b.charts[SizeChart] = lines(sizes, fan, s.At.Add(365*day))
		}
	}
	input := r.findingsInput(ctx, b, found, o)
	input.Track = s.History.add
	return SurveyResult{List: findings.Find(ctx, db, input), Limits: found, UnknownGrowth: input.UnknownGrowth,
		Growth: fastestGrowing(in.volumes.wholeTables()), Charts: b.charts}, nil
}

// lines returns a chart of the last year, and of the forecast until a month after a date.
func lines(s forecast.Series, fan forecast.Fan, date time.Time) (l chart.Lines) {
	for i := max(0, len(s.Values)-365); i < len(s.Values); i++ {
		l.History = append(l.History, chart.Point{At: s.Start.Add(time.Duration(i) * s.Step), Value: s.Values[i]})
	}
	for i, q := range fan.Quantiles {
		if at := fan.Points[i].At; at.Before(date.Add(30 * day)) {
			l.Low, l.High = append(l.Low, chart.Point{At: at, Value: q.P10}), append(l.High, chart.Point{At: at, Value: q.P90})
			l.Median = append(l.Median, chart.Point{At: at, Value: q.P50})
		}
	}
	return l
}

func (r *reader) findingsInput(ctx context.Context, b *bounds, found []forecast.Limit, o findings.Options) findings.Input {
	least := o.LargeTable
	var unknown float64
	for _, l := range found {
		if l.Kind != "disk" || l.Object != "host" {
			continue
		}
		unknown = b.unknownGrowth(l)
		if !l.P50.IsZero() { // smaller tables matter if the disk fills
			least = min(least, l.Current/20)
		}
	}
	reach := func(m series.Measure, object string, value float64) (l forecast.Limit) {
		if last, known := b.samples.recent(m.Of(object)); known && m == series.KeyLast {
			l, _ = b.key(object, last, value, 1) // a failed forecast has no dates
		} else if t := b.volumes.named(object); t != nil {
			past := t.past()
			l, _ = b.reach(limits.Resource{Object: object, Unit: "rows", Max: value}, past, len(past.Values), t.rows)
		}
		return l
	}
	_, hourly, _ := paces(b.samples.series[series.LimitXIDAge.Name].Values)
	return findings.Input{Options: o, At: b.samples.at, Limits: found, Reach: reach, TransactionRate: hourly / 3600,
		Recoveries: b.samples.readings[series.LimitRecovery.Name], UnknownGrowth: unknown, DiskContents: describeDisk,
		Track: b.samples.track, Growth: b.growthByDisk(found), Tables: r.aging(ctx, b.volumes, least)}
}

func describeDisk(ctx context.Context, db *conninfo.Reader, used float64) (string, error) {
	contents, err := sampler.ReadDiskContents(ctx, db)
	if err != nil {
		return "", err
	}
	return contents.Describe(used), nil
}

func (t *table) bytes() float64 { return t.heap.now + t.index.now + t.toast.now }

// agingDays is the length of change history that is examined, and the least age at which rows count as old.
const agingDays = 90

// aging describes the tables of at least the given size that have a creation time and still grow. A partitioned table
// is described as a whole.
func (r *reader) aging(ctx context.Context, v *volumes, least float64) (out []findings.Aging) {
	whole, now := map[string][]*table{}, v.samples.at
	for i := range v.tables {
		whole[v.tables[i].relation] = []*table{&v.tables[i]}
	}
	for _, g := range v.groups {
		for _, i := range g.members {
			if g.relation != total {
				delete(whole, v.tables[i].relation)
				whole[g.relation] = append(whole[g.relation], &v.tables[i])
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(whole)) {
		a := findings.Aging{Relation: name, WatchedDays: agingDays}
		dated := slices.DeleteFunc(whole[name], func(t *table) bool {
			return !t.created.timed() || forecast.NamesUpdate(t.created.column)
		})
		for _, t := range dated {
			a.Bytes, a.Column = a.Bytes+t.bytes(), t.created.column
			a.Daily += t.bytes() * (1 - t.created.shareBefore(now.Add(-agingDays*day))) / agingDays
		}
		if a.Bytes < least || a.Daily <= 0 {
			continue
		}

		watched := time.Duration(0)
		for _, t := range dated {
			m := r.ages(ctx, t, now)
			a.ChangedDays, watched = max(a.ChangedDays, wholeDays(m.changed)), max(watched, m.watched)
			if m.watched == 0 {
				a.WatchedDays = 0
			}
		}

		a.WatchedDays, a.KeepDays = min(a.WatchedDays, int(watched/day)), max(agingDays, (a.ChangedDays*3/2+29)/30*30)
		for _, t := range dated {
			a.OldBytes += t.bytes() * t.created.shareBefore(now.AddDate(0, 0, -a.KeepDays))
		}
		out = append(out, a)
	}
	return out
}

// ages reads a table's change history, at most once a day. After a failure, the history counts as empty.
func (r *reader) ages(ctx context.Context, t *table, now time.Time) *tableCache {
	m := r.cacheFor(t.created.rel)
	if r.o.Ages != nil && now.Sub(m.agesAt) >= day {
		var err error
		m.agesAt = now
		if m.changed, m.watched, err = r.o.Ages(ctx, t.created.rel.OID, t.created.column, now.Add(-agingDays*day)); err != nil {
			m.agesAt = time.Time{} // retry in the next run
			r.o.Log.Warn("could not read the ages of changed rows", "table", t.relation, "error", err)
		}
	}
	return m
}

// timed reports whether the column has a date or time type, and not a Unix time.
func (c creation) timed() bool {
	for _, column := range c.rel.Columns {
		if column.Name == c.column {
			return slices.Contains([]uint32{pgtype.DateOID, pgtype.TimestampOID, pgtype.TimestamptzOID}, column.TypeOID)
		}
	}
	return false
}

// shareBefore returns the fraction of the rows that were created before a day.
func (c creation) shareBefore(at time.Time) float64 {
	days := min(max(int(at.Sub(c.start)/day), 0), len(c.counts))
	return mean(c.counts[:days]) * float64(days) / max(mean(c.counts)*float64(len(c.counts)), 1)
}
