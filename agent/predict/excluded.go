package predict

import (
	"slices"

	"foreshadow/agent/shadow/change"
	"foreshadow/forecast"
	"foreshadow/forecast/series"
)

func (o *Options) excludedTables() []change.Relation {
	if o.Excluded == nil {
		return nil
	}
	return o.Excluded()
}

// IsExcluded reports whether a table, given as schema.table, is forecast without being captured.
func (r *Runner) IsExcluded(name string) bool {
	return slices.ContainsFunc(r.o.excludedTables(), func(t change.Relation) bool { return t.Schema+"."+t.Name == name })
}

// addExcludedTables adds tables whose rows the shadow cannot count. The primary's statistics count them instead.
func (in *inputs) addExcludedTables(relations []change.Relation) {
	for _, rel := range relations {
		t := table{relation: rel.Schema + "." + rel.Name, toastable: countToastable(rel.Columns)}
		rows, sampled := in.samples.last(series.VolumeLiveRows.Of(t.relation))
		if !sampled || slices.ContainsFunc(in.volumes.tables, func(o table) bool { return o.relation == t.relation }) {
			continue
		}

		t.rows = rows
		in.samples.measureSizes(&t)
		counts := series.VolumeRows.Series(t.relation)
		t.history = overlay(counts, in.samples.series[counts.ID], rows, in.samples.at)
		in.learned = append(in.learned, forecast.Sample{Series: counts, At: in.samples.at, Value: rows})
		in.volumes.tables = append(in.volumes.tables, t)
	}
}
