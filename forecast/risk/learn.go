package risk

import (
	"math"
	"time"
)

// Measured is an amount of work timed on this host.
type Measured struct {
	At      time.Time `json:"at"`
	Seconds float64   `json:"seconds"`
	Work    Work      `json:"work"`
}

const (
	// minSeconds is the duration in seconds below which a measurement is mostly noise.
	minSeconds = 0.1
	// maxRatio caps the ratio between a measurement and its expected value.
	maxRatio = 4
	// maxMeasurements caps the weight of earlier measurements, so that rates follow a host that has changed.
	maxMeasurements = 4
)

// Learn corrects the rates with the measurements made since calibration, oldest first. Each rate becomes roughly the
// geometric mean of its old value and its measurements. One outlier changes a rate by a factor of at most 2, and later
// of 1.3, while several consistent measurements prevail. Mixed work corrects each rate in proportion to its share of
// the time.
func (r Rates) Learn(all []Measured) Rates {
	since := r.Measured
	var seen [kinds]float64 // number of measurements behind each rate
	for _, m := range all {
		expected, took := r.seconds(m.Work), m.Seconds-instant
		if m.Seconds < minSeconds || m.At.Before(since) || !(expected > 0) || math.IsInf(expected, 0) {
			continue
		}
		off := min(max(expected/took, 1/float64(maxRatio)), maxRatio)
		for i, p := range r.pairs(m.Work) {
			share := p.seconds() / expected
			if share == 0 {
				continue
			}
			*p.rate *= math.Pow(off, share/(min(seen[i], maxMeasurements-1)+2))
			seen[i] += share
			r.corrected[i] = m.At
		}
	}
	return r
}

// basis returns the rates, with Measured set to the measurement time of the rate that dominates a step's duration.
func (o *Outlook) basis(s Step, day int) Rates {
	r, longest := o.Rates, 0.0
	for _, e := range s.Effects {
		t := o.Tables[e.Relation.Name]
		rows, factor := t.at(day)
		for i, p := range o.Rates.pairs(e.work(t, rows.P50, factor.P50)) {
			if p.seconds() <= longest {
				continue
			}
			longest, r.Measured = p.seconds(), o.Rates.Measured
			if at := o.Rates.corrected[i]; at.After(r.Measured) {
				r.Measured = at
			}
		}
	}
	return r
}

// renewed returns the outlook with the current rates.
func (o *Outlook) renewed() *Outlook {
	if o.Rates.Renew == nil {
		return o
	}
	now := *o
	now.Rates = o.Rates.Renew.Rates()
	return &now
}
