package findings

import (
	"cmp"
	"context"
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

// horizon is how far ahead most limits become findings.
const horizon = 365 * day

// publicLimits are the kinds of limits that reveal no value of a table, with their templates.
var publicLimits = map[string]string{
	"disk": "disk", "cpu": "cpu", "memory": "memory", "connections": "connections",
	"table_size": "table_size", "toast_size": "table_size", "toast_values": "table_size",
	"transaction_ids": "limit", "multixacts": "limit",
}

// checkLimits adds the limits that need attention. Keys come first, because their fixes include other columns.
func checkLimits(ctx context.Context, f *finder) {
	keys, others := narrowReferences(ctx, f), []forecast.Limit{}
	for _, l := range f.Limits {
		if l.Kind == "integer_key" || l.Kind == "sequence" {
			keys = append(keys, l)
		} else {
			others = append(others, l)
		}
	}

	checkKeys(ctx, f, keys)

	for _, l := range others {
		switch {
		case l.Kind == "transaction_ids" || l.Kind == "multixacts":
			f.explain(ctx, explainWraparound, l)
		case l.Kind == "partition_range" && !l.P10.IsZero():
			f.explain(ctx, explainPartitions, l)
		case l.Kind == "not_null" || f.widened[l.Object]:
		case slices.Contains(forecast.ColumnLimits, l.Kind):
			if f.within(l.P50, horizon) {
				f.explain(ctx, explainColumn, l)
			}
		// With little history, the interval is so wide that an early date without a median means little.
		case f.within(l.P10, horizon) && !l.P50.IsZero(), l.Kind != "disk" && f.within(l.P10, 14*day),
			l.Kind == "disk" && share(l) >= 0.95, l.Basis.Model == limits.ModelPeaks, f.mayFillUnnoticed(l),
			l.Basis.Model == ModelMeasured && f.within(l.P10, 14*day), l.Kind == "memory" && share(l) >= 0.9:
			f.addLimit(ctx, l)
		}
	}
}

func share(l forecast.Limit) float64 { return l.Current / l.Max }

// An explainer reads the details that a limit's fix needs, and adds the finding unless they show it to be harmless.
type explainer func(context.Context, *finder, forecast.Limit) error

// explain runs an explainer. Without the details, a limit with a date is still reported.
func (f *finder) explain(ctx context.Context, run explainer, l forecast.Limit) {
	if f.db != nil && f.list.Record(l.Kind+" for "+l.Object, run(ctx, f, l)) {
		return
	}
	if f.within(l.P10, horizon) || isNearlyExhausted(l) {
		f.addLimit(ctx, l)
	}
}

// plainLimit is a limit without details from the catalog.
type plainLimit struct {
	subject
	Free            float64
	Extra, Enlarged float64   // the proposed addition, and the maximum with it
	Postponed       time.Time // the median date with that addition; zero if unknown
	DataDisk, Bytes bool
	Contents        string
	UnknownGrowth   float64   // see Input
	KnownDate       time.Time // the median date by the known growth alone, if the finding has none
	Largest         []*tableSize
	Growing         map[string]float64 // bytes per day of the tables that explain a tenth of a disk's growth
	Unexplained     bool               // all tables explain less than half of it
}

// findGrowing compares the daily growth of tables with that of a disk.
func (p *plainLimit) findGrowing(tables map[string]float64, daily float64) {
	p.Growing = map[string]float64{}
	var sum float64
	for name, bytes := range tables {
		sum += bytes
		if bytes >= daily/10 {
			p.Growing[name] = bytes
		}
	}
	p.Unexplained = len(tables) > 0 && sum < daily/2
}

// HoldsWAL reports whether the limit is that of a separate WAL disk.
func (p *plainLimit) HoldsWAL() bool { return p.Limit.Object == series.WALDisk }

func (f *finder) addLimit(ctx context.Context, l forecast.Limit) {
	name, public := publicLimits[l.Kind]
	data := &plainLimit{Free: l.Max - l.Current, Extra: l.Max / 2, Enlarged: 1.5 * l.Max,
		Postponed: postponed(l, f.At, l.Max/2), DataDisk: l.Object == "host", Bytes: l.Unit == "bytes"}
	if l.Kind == "disk" && l.P50.After(f.At) {
		data.findGrowing(f.Growth[l.Object], data.Free/l.P50.Sub(f.At).Hours()*24)
	}
	if l.Basis.Model == limits.ModelPeaks {
		name = "peaks"
	}
	s := subject{Limit: l, public: public, urgent: isNearlyExhausted(l)}
	if name == "disk" && data.DataDisk {
		data.explainDataDisk(ctx, f, &s)
	}
	f.add(cmp.Or(name, "limit"), data, s)
}

// postponed returns a limit's median date if it had more room and were approached at the same pace. It returns zero
// unless that date is in the future.
func postponed(l forecast.Limit, now time.Time, room float64) time.Time {
	if !l.P50.After(now) {
		return time.Time{}
	}
	days := l.P50.Sub(now).Hours() / 24 * room / max(l.Max-l.Current, 1)
	return l.P50.Add(time.Duration(min(days, 36500) * float64(day)))
}

// disk returns the limit of a disk, or the zero value. The primary's data disk is called "host".
func (f *finder) disk(name string) forecast.Limit {
	for _, l := range f.Limits {
		if l.Kind == "disk" && l.Object == name {
			return l
		}
	}
	return forecast.Limit{}
}

// diskFree returns the free bytes of the data disk, or 0 if they are unknown.
func (f *finder) diskFree() float64 {
	if disk := f.disk("host"); disk.Max > 0 {
		return max(disk.Max-disk.Current, 1)
	}
	return 0
}
