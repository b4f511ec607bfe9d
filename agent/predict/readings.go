package predict

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/limits"
	"foreshadow/forecast/series"
)

const (
	readingsSpan   = 70 * day // includes two runs of a monthly job
	watched        = 50       // the most used keys and the largest files, whose single readings are examined
	exhaustedShare = 0.99     // counts as exhausted, unless growth gives a later date
)

// isGauge reports whether a measure describes a resource that is used and given back.
func isGauge(m series.Measure) bool {
	return isFreeSpace(m) || m == series.DBConnections || m == series.HostMemoryUsed
}

func isFileSize(m series.Measure) bool {
	return m == series.VolumeHeapBytes || m == series.VolumeIndexBytes || m == series.VolumeToastBytes
}

func isFreeSpace(m series.Measure) bool {
	return m == series.HostDiskFree || m == series.HostDiskFree.OfAgent()
}

// readReadings reads the single samples of resources that can run out within hours.
func (s *samples) readReadings(ctx context.Context, store Store) (err error) {
	var ids, keys, files []string
	used := map[string]float64{}
	for _, id := range s.ids() {
		switch m, object, _ := series.Parse(id); {
		case isGauge(m), m == series.LimitPeak, m == series.LimitRecovery,
			m == series.HostDiskTotal, m == series.HostDiskTotal.OfAgent():
			ids = append(ids, id)
		case isFileSize(m) && s.series[id].Source != "sum":
			files = append(files, id)
			used[id], _ = s.last(id)
		case m == series.KeyLast:
			last, _ := s.last(id)
			ceiling, bounded := s.recent(series.KeyPartitionEnd.Of(object))
			if !bounded {
				ceiling, bounded = s.recent(series.KeyMax.Of(object))
			}
			if bounded {
				keys, used[id] = append(keys, id), last/ceiling
			}
		}
	}

	for _, list := range [][]string{keys, files} {
		slices.SortStableFunc(list, func(a, b string) int { return cmp.Compare(used[b], used[a]) })
		ids = append(ids, list[:min(len(list), watched)]...)
	}
	if s.readings, err = store.Readings(ctx, ids, s.at.Add(-readingsSpan)); err != nil {
		return fmt.Errorf("read recent samples: %w", err)
	}
	return nil
}

// usage returns a copy of a series' readings with its stored daily peaks, or nil if it is no longer sampled.
func (s samples) usage(id string) limits.Usage {
	u := limits.Usage(slices.Concat(s.readings[id], s.readings[series.LimitPeak.Of(id)]))
	slices.SortStableFunc(u, func(a, b forecast.Reading) int { return a.At.Compare(b.At) })
	if len(u.Between(s.at.Add(-day), s.at)) == 0 {
		return nil
	}
	return slices.Compact(u.Between(time.Time{}, s.at))
}

// diskUsage converts the readings of free space to used space. total is the current size of the disk.
func (s samples) diskUsage(freeID, sizeID string, total float64) limits.Usage {
	u, sizes := s.usage(freeID), s.usage(sizeID)
	for i, r := range u {
		for len(sizes) > 0 && !sizes[0].At.After(r.At) {
			total, sizes = sizes[0].Value, sizes[1:]
		}
		u[i].Value = total - r.Value
	}
	return u
}

// newPeaks returns the peaks of today and yesterday that are not stored yet. Older samples are reduced to hourly means,
// which hide a peak of a few minutes.
func (s samples) newPeaks() (out []forecast.Sample) {
	today := s.at.Truncate(day)
	byValue := func(a, b forecast.Reading) int { return cmp.Compare(a.Value, b.Value) }
	for id, readings := range s.readings {
		m, _, _ := series.Parse(id)
		for _, from := range []time.Time{today.Add(-day), today} {
			ofDay := limits.Usage(readings).Between(from, from.Add(day))
			if !isGauge(m) || len(ofDay) == 0 {
				continue
			}
			peak, stored := slices.MaxFunc(ofDay, byValue), series.LimitPeak.Series(id)
			if isFreeSpace(m) {
				peak = slices.MinFunc(ofDay, byValue)
			}
			if !slices.Contains(s.readings[stored.ID], peak) {
				stored.Unit = m.Unit
				out = append(out, forecast.Sample{Series: stored, At: peak.At, Value: peak.Value})
			}
		}
	}
	return out
}

// withReadings corrects the long-term forecast of a gauge if it is exhausted now, has a new trend, or peaks near its
// maximum.
func (b *bounds) withReadings(l forecast.Limit, u limits.Usage) forecast.Limit {
	if b.back > 0 || len(u) == 0 {
		return l
	}
	l = u.WithTrend(l)
	if last := u[len(u)-1]; last.Value >= l.Max || last.Value >= exhaustedShare*l.Max && !l.P50.After(last.At) {
		l.Current, l.P10, l.P50, l.P90, l.Note = last.Value, last.At, last.At, last.At, limits.Reached
		l.Basis = forecast.UntestedBasis(limits.ModelPresent, last.At, last.At)
		return l
	}
	return u.WithPeaks(l)
}

// growthByDisk returns the daily growth of tables for each disk that may hold them: during the disk's recent trend, or
// else during the last month.
func (b *bounds) growthByDisk(found []forecast.Limit) map[string]map[string]float64 {
	out := map[string]map[string]float64{}
	for _, l := range found {
		if l.Kind != "disk" || l.Object == series.WALDisk || l.Object == "agent" {
			continue
		}
		tables := map[string]float64{}
		out[l.Object] = tables
		if l.Basis.Model != limits.ModelTrend {
			for _, t := range fastestGrowing(b.volumes.tables) {
				tables[t.Table] = t.Monthly / 30
			}
			continue
		}

		half := l.Basis.To.Sub(l.Basis.From) / 2 // the window may begin before the trend
		for id, readings := range b.samples.readings {
			m, table, _ := series.Parse(id)
			if u := limits.Usage(readings).Between(l.Basis.To.Add(-half), l.Basis.To); isFileSize(m) && len(u) > 1 {
				first, last := u[0], u[len(u)-1]
				tables[table] += (last.Value - first.Value) / max(last.At.Sub(first.At), half/2).Hours() * 24
			}
		}
	}
	return out
}
