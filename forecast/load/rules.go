package load

import "foreshadow/forecast"

// seasonalNaive repeats the last season, or the last value if there is no season.
func seasonalNaive(s season) func(*prepared, int, int) []float64 {
	return func(p *prepared, origin, horizon int) []float64 {
		m := p.season(s)
		if m == 0 || origin < m {
			return nil
		}
		out := make([]float64, horizon)
		for k := range out {
			out[k] = p.onScale[origin-m+k%m]
		}
		return out
	}
}

// phaseMedian returns the median at the same phase of the last seasons, such as the hour of the day.
func phaseMedian(s season, seasons int) func(*prepared, int, int) []float64 {
	return func(p *prepared, origin, horizon int) []float64 {
		m := p.season(s)
		if m == 0 || origin < 2*m {
			return nil
		}
		out := make([]float64, horizon)
		same := make([]float64, 0, seasons)
		for k := range out {
			if k >= m {
				out[k] = out[k-m]
				continue
			}
			same = same[:0]
			for i := origin - m + k; i >= 0 && len(same) < seasons; i -= m {
				same = append(same, p.onScale[i])
			}
			out[k] = forecast.Median(same)
		}
		return out
	}
}

func naive(p *prepared, origin, horizon int) []float64 {
	return level(p.onScale[origin-1], horizon)
}

// seasonMedian repeats the median of the last cycle.
func seasonMedian(p *prepared, origin, horizon int) []float64 {
	m := max(p.cycle, min(7, origin))
	if origin < m {
		return nil
	}
	return level(forecast.Median(p.onScale[origin-m:origin]), horizon)
}

func level(v float64, horizon int) []float64 {
	out := make([]float64, horizon)
	for k := range out {
		out[k] = v
	}
	return out
}
