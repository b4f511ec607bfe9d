package predict

import (
	"math"
	"reflect"
	"testing"
	"time"

	"foreshadow/forecast"
	"foreshadow/forecast/series"
	"foreshadow/sql/sqlerr"
)

// Two databases that differ only after the cut must get the same forecast, with and without measured series.
func TestVolumesFromIgnoresWhatCameLater(t *testing.T) {
	now := time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)
	cut := now.Add(-90 * day)
	for _, measured := range []bool{false, true} {
		var got [][]forecast.TableVolume
		for _, later := range []float64{100, 5000} {
			f := &fake{now: now}
			daily := days(300, func(i int) float64 {
				if i >= 300-91 { // from the day of the cut
					return later
				}
				return 100
			})

			f.table("orders", 0, daily...)
			f.table("items", int64(later*1000))
			var rows float64
			for i, n := range daily {
				rows += n
				f.sample(series.VolumeRows.Of("public.orders"), time.Duration(299-i)*day, rows)
			}

			f.sample(series.VolumeRowsInserted.Of("public.orders"), 0, 1e6)
			f.sample(series.VolumeRowsDeleted.Of("public.orders"), 0, later*100)
			f.sample(series.VolumeHeapBytes.Of("public.orders"), 0, later*1e6)
			r := newRunner(t, f, forecast.Reference{Child: "public.items", Parent: "public.orders"})
			volumes, err := r.VolumesFrom(t.Context(), cut, now, measured,
				map[string]int64{"public.orders": 20950, "public.items": 41900})
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, volumes)
			if _, err := r.VolumesFrom(t.Context(), now.Add(-295*day), now, measured, nil); sqlerr.Code(err) != sqlerr.ObjectNotInState {
				t.Errorf("cut after five days of history: error = %v, want SQLSTATE 55000", err)
			}
		}

		if !reflect.DeepEqual(got[0], got[1]) {
			t.Errorf("measured = %v: the forecasts differ:\n%+v\n%+v", measured, got[0], got[1])
		}
		state := forecast.PredictedState{ProjectedDataVolume: got[0]}
		for relation, want := range map[string]float64{"public.orders": 29950, "public.items": 59900} {
			if rows := volumeOf(t, state, relation).Rows.P50; math.Abs(rows/want-1) > 0.03 {
				t.Errorf("measured = %v: %.0f rows of %s, want about %.0f", measured, rows, relation, want)
			}
		}
	}
}
